known:
  - name: a write that is stored twice
    kind: applied-twice
    fault: partition
  - name: a write that is stored twice, which only its revision shows
    kind: one-value-two-revisions
    fault: partition
  - name: a quorum that elects nobody after an aborted catch-up
    kind: outage
    log: 'catchup aborted, no leader'
