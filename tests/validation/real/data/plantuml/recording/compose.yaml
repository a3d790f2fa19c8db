services:
  app:
    build: .
    command: java -jar plantuml.jar -picoweb
  nginx:
    depends_on:
    - app
    image: nginx
    ports:
    - 80:80
