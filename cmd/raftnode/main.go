// Command raftnode runs one node of the reference key-value store.
package main

import (
	"os"

	"github.com/capsize-raft/capsize/internal/programs/raftnode"
)

func main() { os.Exit(raftnode.Main(os.Args[1:])) }
