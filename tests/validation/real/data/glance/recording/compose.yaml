services:
  app:
    build: .
    command: gunicorn -w 2 --threads 4 glance.wsgi
    depends_on:
    - db
    environment:
      DATABASE_URL: postgres://db/postgres
  db:
    image: postgres:15
  nginx:
    depends_on:
    - app
    image: nginx
    ports:
    - 80:80
