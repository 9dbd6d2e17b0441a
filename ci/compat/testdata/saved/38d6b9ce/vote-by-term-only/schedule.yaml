# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 3862358072
steps: []
script:
  rule: take-snapshot.compacted.new-leaders
  election: 524ms
  resets: true
  may: [restarts]
