# The quorum queues of RabbitMQ, whose Raft is Ra. It needs Debian's packages rabbitmq-server and python3-pika.
#
#   checker rules --system docs/examples/systems/rabbitmq/rabbitmq.yaml
name: rabbitmq
files: [{from: node.py}, {from: rabbitmq.conf, template: true}]
ports:
  client: {number: 5672}
  peer: {number: 25672, peer: true}
  mapper: {number: 4369}
data: data
env:
  HOME: "{{.Dir}}"
  ERL_EPMD_ADDRESS: 127.0.0.1
  ERL_EPMD_PORT: '{{port (.Listen "mapper")}}'
  ERL_AFLAGS: -setcookie capsize -start_epmd false -kernel inet_dist_use_interface {127,0,0,1} +S 1 +sbwt none
  RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: -aten poll_interval 500 # how often Ra looks for a silent leader; usually 5 s
  RABBITMQ_NODENAME: "{{.Node}}@localhost"
  RABBITMQ_DIST_PORT: '{{port (.Listen "peer")}}'
  RABBITMQ_CONFIG_FILE: "{{.Dir}}/rabbitmq.conf"
  RABBITMQ_MNESIA_BASE: "{{.Dir}}/data"
  RABBITMQ_LOG_BASE: "{{.Dir}}"
  RABBITMQ_ENABLED_PLUGINS_FILE: "{{.Dir}}/plugins"
  RABBITMQ_SCHEDULER_BIND_TYPE: u
start: [/usr/bin/python3, "{{.Dir}}/node.py", '{{range .Others}}{{arg}}{{.Node}}={{port (.Dial "peer")}}{{end}}']
ready-limit: 3m
admin-timeout: 30s
form:
  # A node opens its port when it has joined the cluster.
  - {for: all, command: [bash, -c, ': </dev/tcp/127.0.0.1/{{port (.Listen "client")}}']}
  - program: true # declares the queues
  # Without this step no node boots after an early power failure, because the broker does not sync its feature flags.
  - {for: all, on: node, command: [find, data, -exec, sync, "{}", +]}
client:
  program: [/usr/bin/python3, client.py, '{{.Dial "client"}}']
  workloads: [queue]
  registers: false
  queue: {drain: true, keys: 1} # each queue is a Raft group, and AMQP cannot read one without taking from it
leader-line: 'queue ''queue-1'' in vhost ''/'': \w+ -> leader in term: (\d+)'
