name: probe
package: .
ports: {client: {number: 8000}}
data: data
vary: {then: [""], outside: [/var/capsize-probe]}
env: {NAME: "{{.Node}}"}
start: [./probe, '-port={{port (.Listen "client")}}', '-then={{.Setting "then"}}', '-outside={{.Setting "outside"}}']
client:
  get: {method: GET, path: "/{{.Key}}", answers: [{match: ^$, means: not-found}, {means: ok, value: body}]}
  put: {method: PUT, path: "/{{.Key}}", body: "{{.Value}}", answers: [{status: 200, means: ok}]}
