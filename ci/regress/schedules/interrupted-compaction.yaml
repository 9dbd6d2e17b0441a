# Crashes a single node just before the end of a compaction. Only some compactions end at a deletion, so the step repeats.
# A compaction begins 2 s after each start of the node, and its small batches can take seconds on a busy machine.
steps:
  - {at: 1s, duration: 6s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
  - {at: 9s, duration: 6s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
  - {at: 17s, duration: 6s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
  - {at: 25s, duration: 6s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
  - {at: 33s, duration: 6s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
  - {at: 41s, duration: 6s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
  - {at: 49s, duration: 6s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
  - {at: 57s, duration: 6s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
  - {at: 65s, duration: 6s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
  - {at: 73s, duration: 6s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
  - {at: 81s, duration: 6s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
  - {at: 89s, duration: 6s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
