# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1011
steps: []
script:
  rule: take-snapshot.synced.leader-restart
  election: 523ms
  resets: true
  may: [restarts]
