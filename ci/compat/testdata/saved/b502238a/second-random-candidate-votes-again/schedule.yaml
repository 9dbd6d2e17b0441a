# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 738173824
steps:
  - at: 754ms
    duration: 1.91s
    fault: partition
    target: n1
    params:
      clients: only
      kind: halves
    drawn: divergent-logs
  - at: 762ms
    duration: 368ms
    fault: kill
    target: origin
    when:
      state: two-leaders
    drawn: all
    lane: 4
  - at: 2.28s
    duration: 7ms
    fault: kill
    target: all
    when:
      state: two-leaders
    delay: 274ms
    drawn: all
    lane: 4
  - at: 2.374s
    duration: 2.214s
    fault: kill
    target: all
    when:
      state: two-leaders
    drawn: all
    lane: 4
  - at: 2.574s
    duration: 1.52s
    fault: partition
    target: n3
    params:
      clients: only
      kind: halves
    drawn: divergent-logs
  - at: 4.014s
    duration: 1.8s
    fault: partition
    target: n2
    params:
      clients: only
      kind: halves
    drawn: divergent-logs
  - at: 5.704s
    duration: 1.68s
    fault: partition
    target: n1
    params:
      clients: only
      kind: halves
    drawn: divergent-logs
  - at: 6.314s
    duration: 49.503s
    fault: partition
    target: all
    params:
      kind: random-halves
    drawn: all
    lane: 5
  - at: 6.51s
    duration: 1.982s
    fault: kill
    target: all
    when:
      state: two-leaders
    delay: 213ms
    drawn: all
    lane: 4
  - at: 7.294s
    duration: 1.88s
    fault: partition
    target: n2
    params:
      clients: only
      kind: halves
    drawn: divergent-logs
  - at: 9.054s
    duration: 176ms
    fault: partition
    target: n1
    params:
      clients: only
      kind: halves
    drawn: divergent-logs
