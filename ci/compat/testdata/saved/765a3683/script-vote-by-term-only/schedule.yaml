# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1
steps: []
script:
  rule: vote-for-complete-log
  election: 700ms
  resets: true
