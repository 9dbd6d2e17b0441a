# The leader can send but not receive, for longer than the others may take to serve without it.
steps:
  - {at: 1s, duration: 18s, fault: partition, target: leader, params: {kind: one-way, direction: in}}
