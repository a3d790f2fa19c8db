services:
  app:
    depends_on:
    - db
    environment:
      DB_HOST: db
    image: adminer:4.8.1-fastcgi
    volumes:
    - ./www.conf:/usr/local/etc/php-fpm.d/www.conf
  db:
    image: postgres:15
  nginx:
    depends_on:
    - app
    image: nginx
    ports:
    - 80:80
