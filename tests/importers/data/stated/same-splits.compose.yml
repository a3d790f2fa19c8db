services:
  lb: {image: "haproxy:2.8", ports: ["80:80"], links: [red, green, blue]}
  red: {image: example/shop}
  green: {image: example/shop}
  blue: {image: example/shop}
