services:
  app:
    build: .
    command: uwsgi --plugin python3 --master --die-on-term --skip-atexit-teardown
      --processes 2 --threads 4 --http-socket :5000 --wsgi-file /usr/bin/keystone-wsgi-public
    depends_on:
    - db
    environment:
      OS_DATABASE__CONNECTION: mysql+pymysql://root@db/keystone
  db:
    image: mariadb:10.11
  nginx:
    depends_on:
    - app
    image: nginx
    ports:
    - 80:80
