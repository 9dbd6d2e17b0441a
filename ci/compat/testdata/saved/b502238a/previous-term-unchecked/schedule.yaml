# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1003
steps: []
script:
  rule: take-snapshot.compacted.new-leaders
  election: 523ms
  resets: true
  may: [restarts]
