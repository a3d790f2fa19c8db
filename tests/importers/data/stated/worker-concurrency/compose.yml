services:
  api: {build: ./app, command: node web.js, ports: ["80:80"], environment: {REDIS_URL: "redis://redis"}}
  worker: {build: ./app, command: node jobs.js, environment: {REDIS_URL: "redis://redis"}}
  redis: {image: "redis:7"}
