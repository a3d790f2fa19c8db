services:
  api: {cpu: 5}
  db: {io: 1ms, instnaces: 3}
