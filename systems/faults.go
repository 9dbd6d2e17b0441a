package systems

import (
	"context"

	"github.com/capsize-raft/capsize/clusters"
)

// Fault injects one of a system's own faults on a node, and returns the function that heals it. That function can be
// called repeatedly. It is returned also with an error, unless the fault has certainly had no effect.
//
// As soon as it can, the fault passes to deposit the actions that heal it. The node's host performs them if it loses
// the checker.
type Fault func(
	ctx context.Context, c clusters.Cluster, node string, deposit func([]clusters.Action) error,
) (heal func(context.Context) error, err error)
