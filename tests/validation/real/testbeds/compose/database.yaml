services:
  reports:
    build: .
    command: opentelemetry-instrument gunicorn reports:app -b 0.0.0.0:8000 -w 1 --threads 8
    cpus: 1
    ports: ["8000:8000"]
    environment:
      OTEL_SERVICE_NAME: reports
      DATABASE_URL: postgresql+psycopg2://postgres@db:5432/postgres
    depends_on: [db]
  db:
    image: postgres:15
    command: postgres -c max_parallel_workers_per_gather=0 -c jit=off
    cpus: 1
