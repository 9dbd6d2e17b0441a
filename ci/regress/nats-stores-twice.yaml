# A server subscribes to the subjects of a stream while it leads, in subscribeToStream. That is an ordinary
# subscription, so a server forwards each message to every server that it believes to be subscribed. n3 has not heard
# that n1 has unsubscribed, and sends the write to both n1 and n2. TCP delivers the first copy after the partition, when
# n1 has subscribed again, and nothing in the message says for which term it was meant. JetStream recognises duplicates
# by the header Nats-Msg-Id, but Put of the Go client does not set it, and so Capsize's client does not either. We have
# not tested whether that header prevents the bug.
about: >-
  A server forwards a publication to every server that it believes to lead the stream. If a partition delays the copy for
  a former leader until that one leads again, JetStream stores it a second time, over later acknowledged writes.
link: https://github.com/nats-io/nats-server/blob/v2.15.3/server/stream.go
found: "in the first run, 18 s, on two busy cores"
by: [linearizability, revisions]
signs:
  - {files: verdict.json, has: 'applied twice'}
budget: 5m
plan:
  system: nats
  system-version: v2.15.3
  node-env: [NATS_SYNC_INTERVAL=always]
  seed: 1
  nodes: 3
  schedule: schedules/leader-returns.yaml
  rate: 50
  time-limit: 15s
  recovery-limit: 30s
  ready-limit: 30s
