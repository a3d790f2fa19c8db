services:
  app:
    depends_on:
    - db
    environment:
      DB_HOST: db
    image: php:8.2-fpm
    volumes:
    - ./www.conf:/usr/local/etc/php-fpm.d/www.conf
  db:
    image: mariadb:10.11
  nginx:
    depends_on:
    - app
    image: nginx
    ports:
    - 80:80
