# Only n1 can win the election, and its stalled disk keeps it from applying a committed change.
steps:
  - {at: 0s, duration: 500ms, fault: transfer, target: n3}
  - {at: 1s, duration: 3s, fault: disk, target: n1, params: {kind: stall}}
  - {at: 1200ms, duration: 3s, fault: demote, target: n5}
  - {at: 1600ms, duration: 2s, fault: partition, params: {kind: links, pairs: "n2-n4,n2-n5,n4-n5"}}
  - {at: 1600ms, duration: 2s, fault: kill, target: n3}
