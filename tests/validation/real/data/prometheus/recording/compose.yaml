services:
  app:
    build: .
    command: ./server --query.max-concurrency=20
  nginx:
    depends_on:
    - app
    image: nginx
    ports:
    - 80:80
