# n3 applies its entries slowly, and so still takes snapshots of its own when it receives that of the leader. It waits
# between the saving and the loading of the leader's snapshot, which widens the race, and is killed afterwards.
steps:
  - {at: 500ms, duration: 1s, fault: transfer, target: n1}
  - {at: 2s, duration: 18s, fault: failpoint, target: n3, params: {name: beforeApplyOneEntryNormal, value: sleep(150)}}
  - {at: 3s, duration: 17s, fault: failpoint, target: n3, params: {name: raftBeforeApplySnap, value: sleep(3000)}}
  - {at: 6s, duration: 7s, fault: partition, target: n3, params: {kind: isolate}}
  - {at: 13s, duration: 1s, fault: kill, target: n3, when: {log: applied incoming Raft snapshot}}
