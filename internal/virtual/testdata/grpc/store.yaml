name: store
package: .
files: [{from: store}]
ports: {client: {number: 8000}}
vary: {forget: ["false"]}
start: [./store, '-listen={{.Listen "client"}}', '-forget={{.Setting "forget"}}']
protos: [store.proto]
client:
  get: {method: Store/Get, headers: {key: '{{.Key}}'}, answers: [{means: ok, value: value}]}
  put: {method: Store/Put, headers: {key: '{{.Key}}'}, body: '{"value": {{.Value}}}', answers: [{means: ok}]}
