name: lines
package: ./server
packages: {client: ./client, ctl: ./ctl}
install: [go, build, -o, bin/, ./...]
files: [{from: bin/server}, {from: bin/ctl}]
ports: {client: {number: 8000}}
vary: {stale: ["false"], client: [plain]}
start: [./server, '-stale={{.Setting "stale"}}', '{{.Listen "client"}}']
env: {ADMIN_SOCKET: admin.sock}
stop: {command: [./ctl, shutdown]}
form: [{command: [./ctl, form]}]
status: {command: [./ctl, status], match: 'of term (\d+)', term: $1, leader: "true"}
client:
  program: [bin/client, '{{.Dial "client"}}', '{{.Setting "client"}}']
  swaps: false
