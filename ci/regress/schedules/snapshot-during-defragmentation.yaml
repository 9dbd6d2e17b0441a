# Isolates a follower until it needs a snapshot. The snapshot arrives while a defragmentation waits to rename its file.
steps:
  - {at: 500ms, duration: 1s, fault: transfer, target: n1}
  - {at: 2s, duration: 11s, fault: partition, target: n3, params: {kind: isolate}}
  - {at: 8s, duration: 5s, fault: maintain, target: n3, params: {action: defragment, pause: 3s}}
  - {at: 10s, duration: 11s, fault: failpoint, target: n3, params: {name: defragBeforeRename, value: sleep(8000)}}
  - {at: 23s, duration: 1s, fault: kill, target: n3}
