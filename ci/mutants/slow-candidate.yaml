# A node campaigns while its disk is slower than those of its voters.
steps:
  - {at: 0s, duration: 500ms, fault: transfer, target: n1}
  - {at: 1s, duration: 2s, fault: disk, target: n2, params: {kind: slow, delay: 50ms}}
  - {at: 1500ms, duration: 1s, fault: transfer, target: n2}
