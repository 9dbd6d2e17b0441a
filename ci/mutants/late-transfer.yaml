# The request to take over reaches n2 after its leader has given up, and has committed further writes.
steps:
  - {at: 0s, duration: 500ms, fault: transfer, target: n1}
  - {at: 1s, duration: 4s, fault: clock, target: n2, params: {kind: rate, clock: monotonic, rate: 0.1}}
  - {at: 1s, duration: 4s, fault: packet, params: {kind: delay, by: 3s, pairs: "n1>n2"}}
  - {at: 1s, duration: 500ms, fault: transfer, target: n2}
