package deploy

import (
	"context"
	"fmt"

	"github.com/capsize-raft/capsize/internal/base/userns"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
)

// allowMounts replaces the agents of a local cluster by ones in a user namespace, if the schedule has faults of the
// disk and the user is not root. That is known only after the first agents have said what they can do.
func (d *Deployment) allowMounts(ctx context.Context) error {
	if d.Cluster.Kind() != "local" || !d.schedule.Needs(agent.Disks) {
		return nil
	}
	canMount := userns.CanMount() == nil
	if !canMount { // so the agents have the privilege themselves
		return nil
	}
	first := d.Controller
	d.Controller = nil
	if err := first.Close(ctx); err != nil {
		return fmt.Errorf("end the agents outside of the user namespace: %w", err)
	}
	d.files = nil // the hosts have them
	return d.connect(ctx, userns.Argument)
}
