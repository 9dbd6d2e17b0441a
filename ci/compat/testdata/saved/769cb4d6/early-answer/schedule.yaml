# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 2481597510
steps: []
script:
  rule: log-survives-power-loss
  election: 565ms
  resets: true
