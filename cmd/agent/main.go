// The agent is the part of the nemesis that runs on a node: see package internal/programs/agent.
package main

import (
	"os"

	"github.com/capsize-raft/capsize/internal/programs/agent"
)

func main() { os.Exit(agent.Main(os.Args[1:])) }
