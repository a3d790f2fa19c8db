services:
  app:
    build: .
    command: ./server
  nginx:
    depends_on:
    - app
    image: nginx
    ports:
    - 80:80
