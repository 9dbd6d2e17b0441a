# Lets n3 fall behind, and kills the others between two rare writes, so that their last commit index is not saved. n2
# stays down, so n1 can commit nothing until n3 has its snapshot.
steps:
  - {at: 500ms, duration: 1s, fault: transfer, target: n1}
  - {at: 2s, duration: 14s, fault: kill, target: n3}
  - {at: 15s, duration: 1s, fault: kill, target: n1}
  - {at: 15s, duration: 7s, fault: kill, target: n2}
