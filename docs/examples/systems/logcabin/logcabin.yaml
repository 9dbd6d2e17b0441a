# LogCabin, the first Raft: https://github.com/logcabin/logcabin, whose README explains how to build it.
# Needs LogCabin, TreeOps and Reconfigure in $PATH, and root, since each node has its own address:
#
#   checker run --system docs/examples/systems/logcabin/logcabin.yaml --nodes 3 --op-timeout 5s
name: logcabin
files:
  - from: LogCabin
ports:
  client: {number: 5254}
one-address: true
data: data
start:
  - sh
  - -ec
  - |
    if {{not .Restart}}; then
      printf 'serverId = {{add .Index 1}}\nlistenAddresses = {{.Listen "client"}}\nstoragePath = data\n' > logcabin.conf
      {{if not .Index}}./LogCabin --config logcabin.conf --bootstrap{{end}}
    fi
    exec ./LogCabin --config logcabin.conf
form:
  - command:
      - Reconfigure
      - --cluster={{range .Peers}}{{if .Index}},{{end}}{{.Listen "client"}}{{end}}
      - set
      - '{{range .Peers}}{{if .Index}}{{arg}}{{end}}{{.Listen "client"}}{{end}}'
client:
  program: [python3, client.py, '{{.Dial "client"}}']
  swaps: true
leader-line: 'Now leader for term (\d+)'
