# A node misses snapshots, and keeps crashing while they are on their way.
steps:
  - {at: 0s, duration: 6s, fault: packet, target: n1, params: {kind: delay, by: 50ms}}
  - {at: 500ms, duration: 1s, fault: kill, target: n1}
  - {at: 1700ms, duration: 4s, fault: crash-loop, target: n1, params: {up: 400ms, down: 300ms}}
