# RedisRaft, a module for Redis: https://github.com/RedisLabs/redisraft, whose README explains how to build it. Commit
# 5945c02 (March 2023) is the last one that works with Redis 7.0; later ones need 7.2.
# Needs redisraft.so beside this file, redis-server and redis-cli in $PATH, and root:
#
#   checker rules --system docs/examples/systems/redisraft/redisraft.yaml
name: redisraft
files:
  - from: redis-server
  - {from: redisraft.so, mode: 0755}
ports:
  client: {number: 5001} # for nodes too
one-address: true
data: data
vary:
  election-timeout: [1000, 400] # in milliseconds
  snapshot-bytes: [128000000, 2000]
start:
  - ./redis-server
  - --bind
  - &host '{{host (.Listen "client")}}'
  - --port
  - &port '{{port (.Listen "client")}}'
  - --dir
  - "{{.Dir}}/data"
  - --protected-mode
  - "no"
  - --loadmodule
  - "{{.Dir}}/redisraft.so"
  - --raft.id
  - "{{add .Index 1}}"
  - --raft.addr
  - '{{.Listen "client"}}'
  - --raft.election-timeout
  - '{{.Setting "election-timeout"}}'
  - --raft.request-timeout # the time between heartbeats
  - "100"
  - --raft.log-max-file-size
  - '{{.Setting "snapshot-bytes"}}'
form:
  - command: [redis-cli, -e, -h, *host, -p, *port, raft.cluster, init]
  - for: others
    command: [redis-cli, -e, -h, *host, -p, *port, raft.cluster, join, '{{(index .Peers 0).Listen "client"}}']
client:
  program: [/usr/bin/python3, client.py, '{{.Dial "client"}}']
  swaps: true
status: {program: true}
transfer: {program: true}
leader-line: 'Node is now a leader, term (\d+)'
