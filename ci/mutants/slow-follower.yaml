# The proposals of one node arrive after their clients have repeated them at another node.
steps:
  - {at: 500ms, duration: 59s, fault: packet, target: follower, params: {kind: delay, by: 400ms, direction: out}}
