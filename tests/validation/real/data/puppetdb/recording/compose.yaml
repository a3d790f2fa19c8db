services:
  app:
    depends_on:
    - db
    environment:
      PUPPETDB_JAVA_ARGS: -Xmx1g
      PUPPETDB_POSTGRES_HOSTNAME: db
    image: puppet/puppetdb:7.12.1
  db:
    image: postgres:15
  nginx:
    depends_on:
    - app
    image: nginx
    ports:
    - 80:80
