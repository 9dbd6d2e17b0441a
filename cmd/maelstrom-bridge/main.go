// Command maelstrom-bridge runs a node that speaks Maelstrom's protocol: see package
// internal/programs/bridge.
package main

import (
	"os"

	"github.com/capsize-raft/capsize/internal/programs/bridge"
)

func main() { os.Exit(bridge.Main(os.Args[1:])) }
