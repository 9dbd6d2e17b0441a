module github.com/capsize-raft/capsize/systems/library/store

go 1.27.0
