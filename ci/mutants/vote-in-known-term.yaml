# The request of the candidate n2 reaches n3 only after n3 has learned its term from n1, whose own timer is slow.
# The power of n3 then fails when it sends its vote.
steps:
  - {at: 0s, duration: 500ms, fault: transfer, target: n1}
  - {at: 1s, duration: 3s, fault: clock, target: n1, params: {kind: rate, clock: monotonic, rate: 0.1}, when: {trace: campaign}}
  - {at: 1s, duration: 3s, fault: partition, params: {kind: links, pairs: "n1>n2"}, when: {trace: campaign}}
  - {at: 1s, duration: 3s, fault: packet, params: {kind: delay, by: 1200ms, pairs: "n2>n3"}}
  - {at: 1100ms, duration: 500ms, fault: transfer, target: n2}
  - {at: 2200ms, duration: 500ms, fault: power-failure, target: origin, when: {trace: voteSend}}
