services:
  web: {image: example/web, ports: ["80:80"]}
  stock: {image: example/stock}
