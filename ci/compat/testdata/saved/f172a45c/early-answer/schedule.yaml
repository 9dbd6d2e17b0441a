# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1005
steps: []
script:
  rule: examine.truncate
  election: 523ms
  resets: true
