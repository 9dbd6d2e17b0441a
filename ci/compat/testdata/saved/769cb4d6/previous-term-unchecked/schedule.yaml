# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 2744804671
steps: []
script:
  rule: take-snapshot.compacted.new-leaders
  election: 630ms
  resets: true
  may: [restarts]
