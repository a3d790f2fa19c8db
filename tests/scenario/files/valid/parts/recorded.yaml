services:
  api: {cpu: empirical(../data/sizes.csv), io: {replay: {file: ../data/times.csv, column: wait, unit: ms}}}
