# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 319905419
steps:
  - at: 545ms
    duration: 965ms
    fault: partition
    target: all
    params:
      direction: in
      kind: random-halves
    drawn: all
    lane: 1
  - at: 1.604s
    duration: 716ms
    fault: partition
    target: all
    params:
      direction: both
      kind: random-halves
    drawn: all
    lane: 1
  - at: 2.172s
    duration: 238ms
    fault: kill-at
    target: leader
    params:
      bytes: "512"
      fsyncs: "0"
      lost: prefix
    drawn: all
    lane: 2
  - at: 2.668s
    duration: 717ms
    fault: partition
    target: all
    params:
      direction: in
      kind: random-halves
    drawn: all
    lane: 1
  - at: 2.982s
    duration: 1.587s
    fault: hold
    target: origin
    params:
      after: 300ms
      clients: keep
      direction: out
    when:
      state: leaderless
    delay: 96ms
    drawn: all
    lane: 4
  - at: 3.383s
    duration: 2.151s
    fault: kill-at
    target: leader
    params:
      bytes: "512"
      fsyncs: "0"
      lost: prefix
    drawn: all
    lane: 2
  - at: 3.714s
    duration: 243ms
    fault: partition
    target: all
    params:
      direction: in
      kind: random-halves
    drawn: all
    lane: 1
  - at: 4.267s
    duration: 103ms
    fault: pause
    target: leader
    drawn: all
    lane: 3
  - at: 4.957s
    duration: 456ms
    fault: partition
    target: all
    params:
      direction: in
      kind: random-halves
    drawn: all
    lane: 1
  - at: 5.316s
    duration: 45.297s
    fault: pause
    target: minority
    drawn: all
    lane: 5
