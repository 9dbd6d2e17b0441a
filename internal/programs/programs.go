// Package programs contains the programs that run on nodes. Every program that imports this package
// can run each of them: a copy of the checker is also the agent, the reference node and the bridge
// for Maelstrom's nodes.
package programs

import (
	"os"

	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/programs/agent"
	"github.com/capsize-raft/capsize/internal/programs/raftnode"
	"github.com/capsize-raft/capsize/internal/systems/maelstrom/bridge"
)

// The names of the programs.
const (
	Agent    = "agent"
	Raftnode = "raftnode"
	Bridge   = "maelstrom-bridge"
)

// byName are the programs, each of which returns its exit status.
var byName = map[string]func(args []string) int{
	Agent: agent.Main, Raftnode: raftnode.Main, Bridge: bridge.Main, Namespace: namespaceMain,
}

// Has reports whether the checker contains the program with a name.
func Has(name string) bool { return byName[name] != nil }

// init runs before main, so that a test binary or a user's own main needs no code for it.
func init() {
	name, args := self.Program()
	if main, ok := byName[name]; ok {
		os.Exit(main(args))
	}
}
