# Only n2 gets a change from n1. It then leads, and is asked again while stalled disks keep it from committing.
steps:
  - {at: 0s, duration: 500ms, fault: transfer, target: n1}
  - {at: 1s, duration: 4s, fault: partition, params: {kind: links, pairs: "n1-n3,n1-n4,n1-n5,n3-n4,n3-n5,n4-n5"}}
  - {at: 1s, duration: 4s, fault: kill, target: n1, when: {trace: confAppend}, delay: 50ms}
  - {at: 1s, duration: 1s, fault: disk, target: "n3,n4", params: {kind: stall}, when: {trace: leader}}
  - {at: 1100ms, duration: 4s, fault: demote, target: n5}
