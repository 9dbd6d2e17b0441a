# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1544377192
steps: []
script:
  rule: take-snapshot.compacted.new-leaders
  election: 726ms
  resets: true
  may: [restarts]
