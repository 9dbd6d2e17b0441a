module github.com/capsize-raft/capsize/ci/etcdraft

go 1.27.0

require (
	github.com/capsize-raft/capsize v0.0.0
	go.etcd.io/raft/v3 v3.7.0
	google.golang.org/protobuf v1.36.12
)

require (
	github.com/klauspost/compress v1.21.1 // indirect
	golang.org/x/text v0.45.0 // indirect
)

replace github.com/capsize-raft/capsize => ../..
