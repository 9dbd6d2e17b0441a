// Command maelstrom-bridge runs a node that speaks Maelstrom's protocol: see package
// internal/systems/maelstrom/bridge.
package main

import (
	"os"

	"github.com/capsize-raft/capsize/internal/systems/maelstrom/bridge"
)

func main() { os.Exit(bridge.Main(os.Args[1:])) }
