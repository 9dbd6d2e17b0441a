# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 657698188
steps: []
script:
  rule: log-survives-power-loss
  election: 496ms
  resets: true
