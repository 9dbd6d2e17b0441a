package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/deploy"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/programs"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// withUpgrades adds the plan's release to upgrades without one. It returns an error if there is none, or if the system
// has no such release.
func (p *resolvedPlan) withUpgrades(planned nemesis.Schedule) (nemesis.Schedule, error) {
	planned.Steps = slices.Clone(planned.Steps)
	for i, step := range planned.Steps {
		if step.Fault != plans.UpgradeFault {
			continue
		}
		if step.Params["to"] == "" {
			params := map[string]string{"to": p.UpgradeTo}
			for name, value := range step.Params {
				params[name] = cmp.Or(value, params[name])
			}
			planned.Steps[i].Params = params
		}
		to := planned.Steps[i].Params["to"]
		if err := p.validateRelease(to); err != nil {
			return planned, &schedule.Error{Step: i + 1, Key: "params.to", Value: to, Allowed: err.Error()}
		}
	}
	return planned, nil
}

// validateUpgrade returns an error if the plan upgrades to an unknown release, or upgrades to none.
func (p *resolvedPlan) validateUpgrade() error {
	if p.UpgradeTo == "" {
		if p.Schedule == "" && slices.Contains(p.Nemesis, plans.UpgradeFault) {
			return InvalidValue("nemesis", strings.Join(p.Nemesis, ","), "--upgrade-to with the fault upgrade")
		}
		return nil
	}
	if p.Faultless() && p.FinalUpgrade() == "" {
		return InvalidValue("upgrade-to", p.UpgradeTo, "--nemesis upgrade, or other faults")
	}
	if err := p.validateRelease(p.UpgradeTo); err != nil {
		return invalid("upgrade-to", p.UpgradeTo, "want "+err.Error())
	}
	return nil
}

// isPath reports whether a release is a program.
func isPath(release string) bool { return strings.Contains(release, "/") }

var revisionForm = lazy.Compile(`^[0-9A-Za-z][0-9A-Za-z._~^-]*$`)

// validateRelease returns what the system accepts as a release, if it does not accept this one.
func (p *resolvedPlan) validateRelease(release string) error {
	system := p.system
	switch {
	case release == "":
		return errors.New("a release to upgrade to")
	case p.HasSystemFile():
		_, err := system.file.InRelease(release)
		return err
	case isPath(release):
		if info, err := os.Stat(release); err != nil || info.IsDir() {
			return errors.New("the path of an existing program")
		}
		return nil
	case system.isReference:
		if !revisionForm.MatchString(release) {
			return errors.New("a git revision, or the path of a program")
		}
		return nil
	case system.Version == nil:
		return fmt.Errorf("the path of a program, with a slash: %s has no versions", p.System)
	}
	return system.Version(release)
}

// BuildForNamespace reports whether each node of a plan needs its own address on this machine. If so, it builds every
// release that the run may start, because without root such a run takes place in a namespace that has no network.
func BuildForNamespace(ctx context.Context, plan *Plan) (needsAddresses bool, err error) {
	p, err := resolve(*plan)
	if err != nil {
		return plan.Cluster == "netns", err
	}
	var o RunOptions
	defer o.inSession()()
	system, err := o.makeSystem(ctx, p)
	needsAddresses = p.Cluster == "netns" || (err == nil && systems.CapabilitiesOf(system).OneAddress)
	if err != nil || !needsAddresses {
		return needsAddresses, err
	}
	if _, err := system.Files(ctx); err != nil {
		return true, fmt.Errorf("prepare %s: %w", system.Name(), err)
	}
	planned, err := p.faults()
	if err != nil {
		return true, err
	}
	names := deploy.ReleasesIn(planned)
	if p.UpgradeTo != "" { // for random steps
		names = lists.AppendNew(names, p.UpgradeTo)
	}
	for _, name := range names {
		if system, err = o.makeRelease(ctx, p, name, clusters.Platform{}); err == nil {
			_, err = system.Files(ctx)
		}
		if err != nil {
			return true, fmt.Errorf("prepare the release %s: %w", name, err)
		}
	}
	return true, nil
}

// makeRelease returns the system in another release: the plan's, except for its program. It may build that.
func (o RunOptions) makeRelease(
	ctx context.Context, p *resolvedPlan, release string, target clusters.Platform,
) (systems.System, error) {
	other := *p
	if p.HasSystemFile() {
		spec, err := p.system.file.InRelease(release)
		if err != nil {
			return nil, err
		}
		other.system = &resolvedSystem{System: systemOfFile(spec), file: spec}
		return o.makeSystemFor(ctx, &other, target)
	}
	other.NodeBinary, other.SystemVersion = "", release
	if isPath(release) {
		other.NodeBinary, other.SystemVersion = release, ""
	} else if p.system.isReference {
		var err error
		if other.NodeBinary, err = build.Revision(ctx, programs.Raftnode, release); err != nil {
			return nil, err
		}
		other.SystemVersion = ""
	}
	return o.makeSystemFor(ctx, &other, target)
}
