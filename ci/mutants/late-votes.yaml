# The vote of n2 is held until n1 campaigns again. That of n3 comes too late, and the timers of both voters are slow.
steps:
  - {at: 0s, duration: 500ms, fault: transfer, target: n3}
  - {at: 1s, duration: 5s, fault: clock, target: "n2,n3", params: {kind: rate, clock: monotonic, rate: 0.1}, when: {trace: campaign}}
  - {at: 1s, duration: 5s, fault: packet, params: {kind: delay, by: 1100ms, pairs: "n3>n1"}, when: {trace: campaign}}
  - {at: 1s, duration: 5s, fault: hold, params: {pairs: "n2>n1", after: 0s}, when: {trace: campaign}, until: {trace: campaign}}
  - {at: 1100ms, duration: 500ms, fault: transfer, target: n1}
