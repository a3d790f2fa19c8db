services:
  app:
    depends_on:
    - db
    environment:
      PGHOST: db
    image: php:8.2-fpm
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
