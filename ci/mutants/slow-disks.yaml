# The power fails while several writes wait for the slow disks.
steps:
  - {at: 0s, duration: 5s, fault: disk, target: all, params: {kind: slow, delay: 50ms}}
  - {at: 1s, duration: 200ms, fault: power-failure, target: all}
  - {at: 4s, duration: 200ms, fault: power-failure, target: all}
