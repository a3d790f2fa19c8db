services:
  review:
    build: .
    command: opentelemetry-instrument uvicorn review:app --host 0.0.0.0 --port 8000 --no-access-log
    cpuset: "1"
    ports: ["8000:8000"]
    environment:
      OTEL_SERVICE_NAME: review
      HIGHLIGHTER_URL: http://highlighter:3000
    depends_on: [highlighter]
  highlighter:
    image: node:20
    command: node --require ./tracing.js highlighter.js
    cpuset: "1"
    environment:
      OTEL_SERVICE_NAME: highlighter
