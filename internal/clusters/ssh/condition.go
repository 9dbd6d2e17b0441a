package ssh

import (
	"context"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
)

const conditionLimit = 2 * time.Second

// Condition returns what can be determined about a node's host after its agent was lost:
// "10.0.0.1:22 cannot be reached: …". It takes at most two seconds.
func (c *Cluster) Condition(ctx context.Context, node string) string {
	machine := c.host(node).machine
	if machine.Stream != nil {
		if wait.Closed(c.host(node).lost) {
			return "the stream to it has ended"
		}
		return "the stream to it is open"
	}
	endpoint := machine.title()
	ctx, cancel := context.WithTimeout(ctx, conditionLimit)
	defer cancel()
	conn, err := machine.open(ctx)
	if err != nil {
		return fmt.Sprintf("%s cannot be reached: %v", endpoint, err)
	}
	defer func() { _ = conn.Close() }() // nothing was sent
	stop := context.AfterFunc(ctx, func() { _ = conn.Close() })
	defer stop()
	// A server sends its version first (RFC 4253, section 4.2). The kernel also accepts connections
	// for a server that is frozen.
	if _, err := conn.Read(make([]byte, 1)); err != nil {
		return endpoint + " accepts connections, but its sshd does not respond: is it frozen?"
	}
	return endpoint + " can be reached, and its sshd responds"
}
