# Stalled disks keep a change from being committed until the leader is asked for the next one.
steps:
  - {at: 0s, duration: 500ms, fault: transfer, target: n1}
  - {at: 1s, duration: 7s, fault: disk, target: "n2,n3,n4", params: {kind: stall}}
  - {at: 1200ms, duration: 8s, fault: demote, target: n4}
  - {at: 1500ms, duration: 8s, fault: demote, target: n5}
