# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 128
steps: []
script:
  rule: log-survives-restart
  election: 595ms
  resets: true
