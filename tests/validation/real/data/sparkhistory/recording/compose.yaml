services:
  app:
    command: spark-class org.apache.spark.deploy.history.HistoryServer
    environment:
      SPARK_HISTORY_OPTS: -Dspark.history.fs.logDirectory=/events
    image: apache/spark:4.1.2
    volumes:
    - ./events:/events
  nginx:
    depends_on:
    - app
    image: nginx
    ports:
    - 80:80
