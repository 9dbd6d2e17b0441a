# n1 misses writes, and n2 compacts its log when it stops. n2 then takes writes that n3 lacks, sends them to n1 with a
# snapshot, and is killed before the slow n1 has asked for the messages of that snapshot.
steps:
  - {at: 500ms, duration: 1s, fault: transfer, target: n3}
  - {at: 2s, duration: 13s, fault: kill, target: n1}
  - {at: 5s, duration: 200ms, fault: term, target: n2}
  - {at: 11s, duration: 1s, fault: transfer, target: n2}
  - {at: 14s, duration: 10s, fault: kill, target: n3}
  - {at: 14s, duration: 10s, fault: packet, target: n1, params: {kind: delay, by: 150ms, direction: out}}
  - {at: 15s, duration: 65s, fault: kill, target: n2, when: {log: 'S-R3F.*Pausing our apply channel'}}
