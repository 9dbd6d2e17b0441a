package docker

import (
	"context"
	"fmt"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
)

const conditionLimit = 5 * time.Second // an interrupted run waits for it too

// Condition returns the state of a node's container according to the engine, after its agent was
// lost: "its container capsize-x-n2 is paused".
func (c *Cluster) Condition(ctx context.Context, node string) string {
	limited, cancel := context.WithTimeout(ctx, conditionLimit)
	defer cancel()
	name := c.prefix() + "-" + node
	info, err := c.engine.ContainerInspect(limited, name)
	switch {
	case errdefs.IsNotFound(err):
		return fmt.Sprintf("its container %s was removed", name)
	case err != nil:
		return fmt.Sprintf("the state of its container %s is unknown: %v", name, err)
	case info.State.OOMKilled:
		return fmt.Sprintf("its container %s was killed because it ran out of memory", name)
	case info.State.Status == container.StateExited:
		return fmt.Sprintf("its container %s exited with status %d", name, info.State.ExitCode)
	case info.State.Status != container.StateRunning:
		return fmt.Sprintf("its container %s is %s", name, info.State.Status)
	}
	for network, endpoint := range info.NetworkSettings.Networks {
		if endpoint.NetworkID == c.network || network == c.prefix() { // Podman may report no ID
			return fmt.Sprintf("its container %s is running, and %s", name, c.Cluster.Condition(ctx, node))
		}
	}
	return fmt.Sprintf("its container %s is not connected to the network %s any more", name, c.prefix())
}
