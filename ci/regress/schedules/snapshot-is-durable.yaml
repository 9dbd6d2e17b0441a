# A follower gets a snapshot, all nodes lose their power, and that follower becomes the leader.
script:
  rule: snapshot-is-durable
  election: 540ms
