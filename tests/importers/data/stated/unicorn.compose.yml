services:
  web: {image: shop, command: bundle exec unicorn -c config/unicorn.rb, ports: ["80:80"], environment: {WEB_CONCURRENCY: 4, RAILS_MAX_THREADS: 5}}
