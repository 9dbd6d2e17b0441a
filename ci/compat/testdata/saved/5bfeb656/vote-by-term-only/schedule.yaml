# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 3292772571
steps: []
script:
  rule: follower-catches-up
  election: 729ms
  resets: true
  may: [rejoin, idle-restart]
