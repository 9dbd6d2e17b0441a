# Which fault, when, on which nodes. To replay it: checker run --schedule FILE
seed: 1685965376
steps:
  - at: 2.349s
    duration: 11ms
    fault: kill-at
    target: n3
    params:
      bytes: "512"
      fsyncs: "0"
      lost: prefix
    drawn: all
    lane: 2
  - at: 2.351s
    duration: 1.512s
    fault: cpu
    target: n3
    params:
      tighten: "yes"
    drawn: all
    lane: 3
  - at: 2.901s
    duration: 1m2.274s
    fault: pause
    target: minority
    until:
      state: acknowledged
    drawn: all
    lane: 6
  - at: 3.862s
    duration: 51ms
    fault: kill
    target: leader
    drawn: all
    lane: 5
  - at: 4.222s
    duration: 1.878s
    fault: hold
    target: n4
    params:
      after: 300ms
      clients: keep
    after-recovery: true
    drawn: all
    lane: 1
  - at: 5.174s
    duration: 1.745s
    fault: kill-at
    target: n4
    params:
      bytes: "512"
      fsyncs: "0"
      lost: all
    drawn: all
    lane: 2
  - at: 7.023s
    duration: 4ms
    fault: rolling-restart
    target: all
    params:
      down: 1.248s
      signal: kill
    after-recovery: true
    drawn: all
    lane: 1
  - at: 7.026s
    duration: 321ms
    fault: clock
    target: n3
    params:
      by: 1h
      clock: realtime
      kind: jump
    drawn: all
    lane: 2
  - at: 7.111s
    duration: 236ms
    fault: clock
    target: n3
    params:
      by: -24h
      clock: realtime
      kind: jump
    drawn: all
    lane: 3
