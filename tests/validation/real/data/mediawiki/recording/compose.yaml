services:
  app:
    depends_on:
    - db
    environment:
      MEDIAWIKI_DB_HOST: db
    image: mediawiki:1.39-fpm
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
