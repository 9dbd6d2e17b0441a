package harness

import (
	"fmt"

	"github.com/capsize-raft/capsize/systems"
)

// groups returns the Raft groups of the plan's system.
func (p *Plan) groups() (systems.Groups, error) {
	system, _ := systemsByName.find(p.System) // a run that another program has made can be judged without them
	if system.Groups == nil {
		return systems.Groups{}, nil
	}
	return system.Groups(p)
}

const maxGroups = 10_000

func (p *Plan) validateGroups() error {
	if p.Groups < 0 || p.Groups > maxGroups {
		return InvalidValue("groups", p.Groups, fmt.Sprintf("1 to %d Raft groups, or 0 for the system's default", maxGroups))
	}
	groups, err := p.groups()
	switch {
	case err != nil:
		return err
	case p.Groups > 0 && groups.Max == 0:
		return InvalidValue("groups", p.Groups, "none: "+p.systemTitle()+" has a fixed number of Raft groups (docs/groups.md)")
	case p.Groups > groups.Max:
		return InvalidValue("groups", p.Groups, fmt.Sprintf("at most %d for %s", groups.Max, p.systemTitle()))
	}
	return nil
}
