# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 3
steps: []
script:
  rule: send-snapshot.sending.new-leader
  election: 600ms
  resets: true
  may: [restarts]
