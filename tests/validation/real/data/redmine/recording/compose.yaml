services:
  app:
    command: puma -w 2 -t 5:5
    depends_on:
    - db
    environment:
      DATABASE_URL: postgres://db/postgres?pool=5
    image: redmine:5.0
  db:
    image: postgres:15
  nginx:
    depends_on:
    - app
    image: nginx
    ports:
    - 80:80
