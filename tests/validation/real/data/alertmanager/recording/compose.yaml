services:
  app:
    command:
    - --config.file=/etc/alertmanager/alertmanager.yml
    - --cluster.listen-address=
    image: prom/alertmanager:v0.25.0
  nginx:
    depends_on:
    - app
    image: nginx
    ports:
    - 80:80
