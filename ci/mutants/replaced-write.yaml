# The slow disk of n2 still writes the entries of the isolated n1 when those of the next leader replace them.
steps:
  - {at: 0s, duration: 500ms, fault: transfer, target: n1}
  - {at: 1s, duration: 3s, fault: partition, params: {kind: links, pairs: "n1-n3,n1-n4,n1-n5"}}
  - {at: 1s, duration: 3s, fault: disk, target: n2, params: {kind: slow, delay: 300ms}}
  - {at: 1s, duration: 3s, fault: disk, target: n2, params: {kind: stall}, until: {trace: leader}}
  - {at: 1s, duration: 3s, fault: partition, params: {kind: links, pairs: "n2>n3,n2>n4,n2>n5"}, until: {trace: leader}}
  - {at: 1060ms, duration: 3s, fault: kill, target: n1}
