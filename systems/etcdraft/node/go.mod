module github.com/capsize-raft/capsize/systems/etcdraft/node

go 1.27.0

require (
	github.com/capsize-raft/capsize/systems/library/store v0.0.0
	go.etcd.io/raft/v3 v3.7.0
	google.golang.org/protobuf v1.36.12
)

replace github.com/capsize-raft/capsize/systems/library/store => ../../library/store
