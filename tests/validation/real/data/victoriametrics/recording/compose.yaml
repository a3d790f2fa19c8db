services:
  app:
    command: -search.maxConcurrentRequests=4 -search.disableCache
    environment:
      GOMAXPROCS: '2'
    image: victoriametrics/victoria-metrics:v1.79.5
  nginx:
    depends_on:
    - app
    image: nginx
    ports:
    - 80:80
