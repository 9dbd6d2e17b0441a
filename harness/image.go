package harness

import (
	"slices"

	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// DefaultCluster returns the cluster for a user who has chosen none: "docker" if the system is an image, and "netns" if
// its file promises to survive names that do not resolve.
func DefaultCluster(p *Plan) string {
	if fileDefaults(p).Image != "" {
		return "docker"
	}
	if fileDefaults(p).Traits.Promises(declared.UnresolvedNames) { // local nodes have no names
		return "netns"
	}
	return DefaultPlan().Cluster
}

func (p *resolvedPlan) validateImage() error {
	switch image := p.system.file.Image; {
	case image == "":
	case slices.Contains([]string{"local", "netns", "ssh"}, p.Cluster):
		return InvalidValue("cluster", p.Cluster, "docker or kubernetes, because the system file names the image "+image)
	case len(p.system.file.Aliases) > 0 && p.Cluster != "docker":
		return InvalidValue("cluster", p.Cluster, "docker, because the system file has aliases")
	case p.Image != DefaultPlan().Image && p.Cluster != "kubernetes": // there it also receives the agent
		return InvalidValue("image", p.Image, "none, because the system file names the image "+image)
	}
	return nil
}
