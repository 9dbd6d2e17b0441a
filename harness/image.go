package harness

import "slices"

// systemImage returns the image that the system file names; "" if there is none. Validate reports an invalid file.
func (p *Plan) systemImage() string {
	if spec, err := p.systemSpec(); err == nil {
		return spec.Image
	}
	return ""
}

// DefaultCluster returns the cluster for a user who has chosen none: "docker" if the system is an image.
func (p *Plan) DefaultCluster() string {
	if p.systemImage() != "" {
		return "docker"
	}
	return DefaultPlan().Cluster
}

func (p *Plan) validateImage() error {
	switch image := p.systemImage(); {
	case image == "":
	case slices.Contains([]string{"local", "netns", "ssh"}, p.Cluster):
		return InvalidValue("cluster", p.Cluster, "docker or kubernetes, because the system file names the image "+image)
	case p.Image != DefaultPlan().Image && p.Cluster != "kubernetes": // there it also receives the agent
		return InvalidValue("image", p.Image, "none, because the system file names the image "+image)
	}
	return nil
}
