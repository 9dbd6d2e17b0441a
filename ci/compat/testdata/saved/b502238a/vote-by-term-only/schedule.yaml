# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 101
steps: []
script:
  rule: leader-is-replaced
  election: 523ms
  resets: true
