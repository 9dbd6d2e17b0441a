# n3 does not hear that n1 has resigned, so it sends each write to both n1 and n2. The copies for n1 arrive when n1 leads
# again.
steps:
  - {at: 500ms, duration: 1s, fault: transfer, target: n1}
  - {at: 4s, duration: 4500ms, fault: partition, params: {kind: links, pairs: n1-n3}}
  - {at: 4200ms, duration: 1s, fault: transfer, target: n2}
  - {at: 7500ms, duration: 1s, fault: transfer, target: n1}
