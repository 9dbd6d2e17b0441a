known:
  - name: silence after the wall clock was set back
    kind: outage
    fault: clock
    log: 'breaker \S+ to \S+ failed'
  - name: a snapshot that is ahead of the stored commit index
    kind: crash
    match: 'got out of range state, st.commit'
