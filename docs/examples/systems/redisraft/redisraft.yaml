# RedisRaft, a module for Redis: https://github.com/RedisLabs/redisraft, whose README explains how to build it. Commit
# 5945c02 (March 2023) is the last one that works with Redis 7.0; later ones need 7.2.
# Needs redisraft.so beside this file, redis-server and redis-cli in $PATH, and root:
#
#   checker run --system docs/examples/systems/redisraft/redisraft.yaml --nodes 3
name: redisraft
files:
  - from: redis-server
  - {from: redisraft.so, mode: 0755}
ports:
  client: {number: 5001} # for nodes too
one-address: true
data: data
start:
  - sh
  - -c
  - mkdir -p data && exec ./redis-server "$@" # Redis does not create its directory
  - sh
  - --bind
  - '{{host (.Listen "client")}}'
  - --port
  - '{{port (.Listen "client")}}'
  - --dir
  - "{{.Dir}}/data"
  - --protected-mode
  - "no"
  - --loadmodule
  - "{{.Dir}}/redisraft.so"
  - --raft.addr
  - '{{.Listen "client"}}'
form:
  - command: [redis-cli, -e, -h, '{{host (.Listen "client")}}', -p, '{{port (.Listen "client")}}', raft.cluster, init]
  - for: others
    command:
      - redis-cli
      - -e
      - -h
      - '{{host (.Listen "client")}}'
      - -p
      - '{{port (.Listen "client")}}'
      - raft.cluster
      - join
      - '{{(index .Peers 0).Listen "client"}}'
client:
  program: [python3, client.py, '{{.Dial "client"}}']
  swaps: true
status:
  command: [redis-cli, -e, -h, '{{host (.Listen "client")}}', -p, '{{port (.Listen "client")}}', info, raft]
  match: 'raft_current_term:(\d+)'
  term: $1
  leader: '{{match "raft_role:leader" .Answer}}'
leader-line: 'Node is now a leader, term (\d+)'
