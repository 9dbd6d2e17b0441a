# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 3281937404
steps: []
script:
  rule: minority-elects-nobody
  election: 598ms
  resets: true
