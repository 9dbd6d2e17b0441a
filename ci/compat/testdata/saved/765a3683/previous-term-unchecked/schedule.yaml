# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1685965377
steps:
  - at: 703ms
    duration: 1.77s
    fault: partition
    target: n4,n5
    params:
      clients: only
      kind: halves
    drawn: divergent-logs
  - at: 1.167s
    duration: 275ms
    fault: partition
    target: origin
    params:
      clients: keep
      kind: clients
    when:
      state: two-leaders
    drawn: all
    lane: 4
  - at: 2.353s
    duration: 1.39s
    fault: partition
    target: n1,n3
    params:
      clients: only
      kind: halves
    drawn: divergent-logs
  - at: 2.457s
    duration: 313ms
    fault: partition
    target: leader
    params:
      kind: isolate-leader
      period: 1s
    when:
      state: two-leaders
    drawn: all
    lane: 4
  - at: 3.673s
    duration: 1.66s
    fault: partition
    target: n2,n4
    params:
      clients: only
      kind: halves
    drawn: divergent-logs
  - at: 3.887s
    duration: 454ms
    fault: partition
    target: origin
    params:
      clients: keep
      kind: clients
    when:
      state: two-leaders
    drawn: all
    lane: 4
  - at: 5.233s
    duration: 1.47s
    fault: partition
    target: n3,n5
    params:
      clients: only
      kind: halves
    drawn: divergent-logs
  - at: 5.704s
    duration: 397ms
    fault: partition
    target: origin
    params:
      clients: only
      direction: out
      kind: one-way
    when:
      state: two-leaders
    drawn: all
    lane: 4
  - at: 6.603s
    duration: 301ms
    fault: partition
    target: n2,n4
    params:
      clients: only
      kind: halves
    drawn: divergent-logs
