services:
  api: {cpu: 5ms
