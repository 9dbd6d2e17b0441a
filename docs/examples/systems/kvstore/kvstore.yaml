# The example kvstore of https://github.com/santhosh-tekuri/raft, whose tool raftctl does all the administration.
# Needs kvstore and raftctl in $PATH, and root, since each node has its own address:
#
#   checker rules --system docs/examples/systems/kvstore/kvstore.yaml
#
# For checker simulate, start ./kvstore without the shell, and add the keys package and packages with the directories of
# the two programs.
name: kvstore
files: [{from: kvstore}, {from: raftctl}]
ports:
  client: {number: 8001}
  peer: {number: 7001, peer: true}
one-address: true
data: data
env:
  CID: "1"
  NID: &id "{{.Incarnation}}0{{add .Index 1}}"
  RAFT_ADDR: &peer '{{.Listen "peer"}}'
# A killed node leaves a lock file, and does not start again until that is removed.
start: [sh, -c, 'rm -f data/lock && exec "$@"', sh, ./kvstore, data, *peer, &client '{{.Listen "client"}}']
form:
  - command:
      - ./raftctl
      - config
      - apply
      - >-
        {{range .Peers}}{{arg}}+nid={{add .Index 1}},voter=true,addr={{.Listen "peer"}},data={{.Listen "client"}}{{end}}
client:
  get:
    method: GET
    path: /{{path .Key}}
    answers: [{status: 200, match: ^$, means: not-found}, {status: 200, means: ok, value: body}]
  put:
    method: POST
    path: /{{path .Key}}
    body: "{{.Value}}"
    answers:
      - {status: 204, means: ok}
      - {status: 308, means: unknown} # a deposed leader also redirects the writes that are in its log
status: {command: [./raftctl, info], term: term, leader: '{{eq .Answer.state "leader"}}'}
members:
  list: {command: [./raftctl, info], each: configs.committed.nodes, node: addr, learner: "{{not .Answer.voter}}"}
  add-learner: {command: [./raftctl, config, add, *id, *peer, *client]}
  add:
    command: [./raftctl, config, add, *id, *peer, *client, promote]
    answers: &later [{match: ^, means: unknown}] # the leader only records the request, and makes the change later
  promote: {command: [./raftctl, config, promote, "{{.ID}}"], answers: *later}
  demote: {command: [./raftctl, config, demote, "{{.ID}}"], answers: *later}
  remove: {command: [./raftctl, config, remove, "{{.ID}}"], answers: *later}
transfer: {command: [./raftctl, transfer, "{{.ID}}", 1s]}
maintenance:
  snapshot: {command: [./raftctl, snapshot, "0"]}
