services:
  app:
    build: .
    command: java -Xmx1g com.google.refine.Refine
  nginx:
    depends_on:
    - app
    image: nginx
    ports:
    - 80:80
