# The leader loses acknowledgements with its connections, and sends the first of those entries again.
steps:
  - {at: 1s, duration: 300ms, fault: partition, target: leader, params: {kind: isolate, direction: in, connections: reset}}
  - {at: 2s, duration: 300ms, fault: partition, target: leader, params: {kind: isolate, direction: in, connections: reset}}
  - {at: 3s, duration: 300ms, fault: partition, target: leader, params: {kind: isolate, direction: in, connections: reset}}
