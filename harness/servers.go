package harness

import (
	"context"
	"net"
	"strconv"

	"github.com/capsize-raft/capsize/nemesis/agent"
	"github.com/capsize-raft/capsize/nemesis/control"
)

// watchServers tells the agent of a node that serves which ports it has. The agent then reports the exit of a server
// even if a start script hides it. It must not look earlier, because a script may set up the data with a temporary
// server.
func (d *deployment) watchServers(ctx context.Context, node string) {
	if d.controller == nil {
		return
	}
	request := agent.Serving{Process: d.process(node).Name}
	for _, port := range d.system.Ports() {
		_, text, _ := net.SplitHostPort(d.cluster.Listen(node, port.Name))
		if number, err := strconv.Atoi(text); err == nil {
			request.Ports = append(request.Ports, number)
		}
	}
	_, _ = control.Call(ctx, d.controller, node, request) // the loss of an agent is reported elsewhere
}
