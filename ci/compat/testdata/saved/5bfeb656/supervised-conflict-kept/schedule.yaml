# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1169630305
steps: []
script:
  rule: take-snapshot.compacted.new-leaders
  election: 690ms
  resets: true
  may: [restarts]
