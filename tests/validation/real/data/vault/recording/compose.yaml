services:
  app:
    build: .
    command: ./server
    depends_on:
    - db
    environment:
      DB_MAX_IDLE_CONNS: '2'
      DB_MAX_OPEN_CONNS: '128'
      GOMAXPROCS: '2'
      POSTGRES_HOST: db
  db:
    image: postgres:15
  nginx:
    depends_on:
    - app
    image: nginx
    ports:
    - 80:80
