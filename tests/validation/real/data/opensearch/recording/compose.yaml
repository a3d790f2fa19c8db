services:
  app:
    build: .
    command: java -Xmx1g -jar server.jar
  nginx:
    depends_on:
    - app
    image: nginx
    ports:
    - 80:80
