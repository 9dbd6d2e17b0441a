# Crashes a single node just before the end of a compaction. Only some compactions end at a deletion, so the step repeats.
steps:
  - {at: 1s, duration: 3s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
  - {at: 6s, duration: 3s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
  - {at: 11s, duration: 3s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
  - {at: 16s, duration: 3s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
  - {at: 21s, duration: 3s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
  - {at: 26s, duration: 3s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
  - {at: 31s, duration: 3s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
  - {at: 36s, duration: 3s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
  - {at: 41s, duration: 3s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
  - {at: 46s, duration: 3s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
  - {at: 51s, duration: 3s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
  - {at: 56s, duration: 3s, fault: failpoint, target: n1, params: {name: compactBeforeSetFinishedCompact}}
