# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1685965376
steps:
  - at: 626ms
    duration: 671ms
    fault: partition
    target: n5
    params:
      direction: both
      kind: one-way
    drawn: all
    lane: 1
  - at: 752ms
    duration: 1.292s
    fault: kill-at
    target: n5
    params:
      fsyncs: "5"
      lost: none
    drawn: all
    lane: 2
  - at: 2.21s
    duration: 269ms
    fault: disk
    target: n3
    params:
      kind: torn
    after-recovery: true
    drawn: all
    lane: 1
