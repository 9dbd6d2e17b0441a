# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 4062781936
steps: []
script:
  rule: log-survives-power-loss
  election: 504ms
  resets: true
