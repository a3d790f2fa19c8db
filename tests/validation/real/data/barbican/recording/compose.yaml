services:
  app:
    build: .
    command: gunicorn -w 2 --threads 4 wsgi
    depends_on:
    - db
    environment:
      DATABASE_URL: mysql+pymysql://db/barbican
  db:
    image: mariadb:10.11
  nginx:
    depends_on:
    - app
    image: nginx
    ports:
    - 80:80
