services:
  api: {cpu: empirical(no-such-file.csv)}
