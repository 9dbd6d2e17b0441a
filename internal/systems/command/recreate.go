package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/systems"
)

// Recreate is how a Raft group is created and deleted. Any node may get these calls. It must answer only after the
// change has taken effect, and a repeated call must succeed.
type Recreate struct {
	// Group is the name of an extra group that no workload uses. The default is `scratch`.
	Group string `yaml:"group,omitempty"`
	// Create creates the group `.Group`.
	Create *Call `yaml:"create"`
	// Delete deletes that group.
	Delete *Call `yaml:"delete"`
}

func (r *Recreate) name() string { return cmp.Or(r.Group, "scratch") }

func (s *Spec) compileRecreate() error {
	r := s.Recreate
	switch {
	case r == nil:
		return nil
	case r.Create == nil || r.Delete == nil:
		return errors.New("recreate: want create and delete")
	case !plainName.MatchString(r.name()) || slices.Contains(s.names, r.name()):
		return fmt.Errorf("recreate.group: %q: want a name of letters, digits, dot and dash that no other group has",
			r.name())
	case s.GroupBy == "" || len(s.Client.Program) == 0 && !s.Client.useGroup():
		return errors.New("recreate: want group-by, and .Group in the client's requests, which must reach the new group")
	}
	for _, line := range []*regexp.Regexp{s.lines.LeaderLine, s.lines.RoleLine, s.lines.VoteLine, s.lines.ApplyLine} {
		if line != nil && line.SubexpIndex("incarnation") < 0 {
			return fmt.Errorf("recreate: want (?P<incarnation>…) in the pattern %q, because the terms and indexes of the "+
				"group begin again", line)
		}
	}
	if err := s.compileCall("recreate.create", "create-group", r.Create, sampleGroupView); err != nil {
		return err
	}
	return s.compileCall("recreate.delete", "delete-group", r.Delete, sampleGroupView)
}

// addRecreate adds the capability of the key recreate.
func (s *System) addRecreate(can *systems.GroupChanges) {
	recreate := s.spec.Recreate
	if recreate == nil {
		return
	}
	by := func(call *Call) systems.GroupCall {
		return func(ctx context.Context, c clusters.Cluster, r systems.GroupRequest) error {
			_, err := s.callAbout(ctx, c, r.Group, call, invocation{node: r.Node, view: s.viewOf(c, r.Node)})
			return err
		}
	}
	can.Scratch = recreate.name()
	can.Create = by(recreate.Create)
	can.Delete = by(recreate.Delete)
}
