# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 2058947084
steps: []
script:
  rule: log-survives-power-loss
  election: 501ms
  resets: true
