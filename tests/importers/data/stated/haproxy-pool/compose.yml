services:
  lb: {image: "haproxy:2.8", ports: ["80:80"], volumes: ["./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg"]}
  shop1: {image: example/shop}
  shop2: {image: example/shop}
  shop3: {image: example/shop}
