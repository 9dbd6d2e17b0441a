# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1571595410
steps:
  - at: 318ms
    duration: 211ms
    fault: partition
    target: all
    params:
      direction: in
      kind: majorities-ring
    drawn: all
    lane: 1
  - at: 318ms
    duration: 211ms
    fault: hold
    target: leader
    params:
      direction: in
    when:
      state: elected
    drawn: all
    lane: 4
  - at: 348ms
    duration: 8ms
    fault: partition
    target: leader
    params:
      clients: cut
      kind: isolate-leader
      period: 1s
    when:
      state: elected
    delay: 261ms
    drawn: all
    lane: 5
  - at: 365ms
    duration: 164ms
    fault: kill
    target: one
    until:
      log: leader.+of.+term
    drawn: all
    lane: 3
  - at: 412ms
    duration: 117ms
    fault: partition
    target: origin
    params:
      direction: out
      kind: one-way
    when:
      state: elected
    drawn: all
    lane: 5
