# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1
steps: []
script:
  rule: replay.alone.new-leader
  election: 700ms
  resets: true
