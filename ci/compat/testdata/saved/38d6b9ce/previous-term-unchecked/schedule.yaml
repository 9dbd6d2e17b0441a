# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 754314578
steps: []
script:
  rule: take-snapshot.compacted.new-leaders
  election: 631ms
  resets: true
  may: [restarts]
