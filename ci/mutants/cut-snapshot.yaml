# A node misses a large snapshot, and its slow links are reset while that arrives.
steps:
  - {at: 0s, duration: 500ms, fault: transfer, target: n2}
  - {at: 1s, duration: 1s, fault: kill, target: n1}
  - {at: 2s, duration: 3s, fault: packet, target: n1, params: {kind: rate, rate: 64KiB}}
  - {at: 3s, duration: 300ms, fault: partition, target: n1, params: {kind: isolate, connections: reset}}
