# ra-kv-store, a store on RabbitMQ's Raft library Ra: https://github.com/rabbitmq/ra-kv-store, whose README explains
# how to build it. Needs erl in $PATH, and root. LIBS is a directory with the store and all its dependencies:
#
#   checker run --system docs/examples/systems/ra-kv-store/ra-kv-store.yaml --nodes 3 \
#     --node-env ERL_LIBS=LIBS
name: ra-kv-store
ports:
  client: {number: 8080}
  peer: {number: 9100, peer: true}
one-address: true
data: data
start:
  - erl
  - -noinput
  - -name
  - kv@{{host (.Listen "peer")}}
  - -setcookie
  - capsize
  - -start_epmd # a node that has its own address needs no other port
  - "false"
  - -erl_epmd_port
  - "9100"
  - -ra
  - data_dir
  - '"{{.Dir}}/data"'
  - -ra_kv_store
  - nodes
  - "[{{range .Peers}}{{if .Index}},{{end}}{ra_kv{{.Index}},'kv@{{host (.Listen \"peer\")}}'}{{end}}]"
  - server_reference
  - ra_kv{{.Index}}
  - node_reconnection_interval
  - "1000" # ms
  - -eval
  - "{ok, _} = application:ensure_all_started(ra_kv_store)."
client:
  get:
    method: GET
    path: /{{path .Key}}
    answers:
      - {status: 200, means: ok, value: body}
      - {status: 404, means: not-found}
      - {status: 503, means: fail} # a read has no effect
  put:
    method: PUT
    path: /{{path .Key}}
    body: value={{query .Value}}
    answers:
      - {status: 204, means: ok}
  cas:
    method: PUT
    path: /{{path .Key}}
    body: value={{query .Value}}&expected={{query .Expected}}
    answers:
      - {status: 204, means: ok}
      - {status: 409, means: refused, value: body}
leader-line: 'candidate -> leader in term: (\d+)'
