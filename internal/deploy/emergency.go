package deploy

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nemesis/membership"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// restoreTools is a system whose files are the tools for its restore, so that an installer can build them for the
// platform of each host.
type restoreTools struct{ systems.System }

func (t restoreTools) Files(ctx context.Context) ([]clusters.File, error) {
	return systems.CapabilitiesOf(t.System).Restore.Tools(ctx)
}

// installTools copies the tools for a restore to the hosts, if a schedule needs them.
func (d *Deployment) installTools(ctx context.Context, planned nemesis.Schedule) error {
	if d.releases != nil && slices.ContainsFunc(planned.Steps, schedule.Step.IsEmergency) {
		return errors.New("the schedule has an upgrade and a restore or rebuild, which works only in the first release")
	}
	if !planned.Needs(schedule.Restores) || d.Can.Restore == nil || d.Can.Restore.Tools == nil {
		return nil
	}
	files, err := d.Can.Restore.Tools(ctx)
	if err != nil {
		return fmt.Errorf("prepare the tools for a restore: %w", err)
	}
	installer := d.plan.newInstaller(func(ctx context.Context, target clusters.Platform) (systems.System, error) {
		system, err := d.plan.MakeSystem(ctx, target)
		return restoreTools{system}, err
	})
	err = d.everyNode(ctx, func(ctx context.Context, node string) error {
		return installer.CopyTo(ctx, d.Cluster.Host(node), files)
	})
	if err != nil {
		return fmt.Errorf("install the tools for a restore: %w", err)
	}
	d.built = time.Now()
	return nil
}

// nextProcess returns the process with which the nemesis starts a node now.
func (d *Deployment) nextProcess(node string) clusters.Process {
	if first, replaced := d.Phases.Emergency.FirstProcess(node); replaced {
		return d.prepare(first)
	}
	return d.Process(node)
}

// readFile returns the content of a file below the directory of a host.
func (d *Deployment) readFile(ctx context.Context, node, name string) (content []byte, err error) {
	err = d.withLocalFile(func(local string) error {
		if err := d.Cluster.Host(node).Get(ctx, name, local); err != nil {
			return err
		}
		if info, err := os.Stat(local); err == nil && info.Size() > systems.MaxBackup {
			return fmt.Errorf("%s has more than %d bytes", name, systems.MaxBackup)
		}
		content, err = os.ReadFile(local)
		return err
	})
	return content, err
}

// writeFile writes a file below the directory of a host.
func (d *Deployment) writeFile(ctx context.Context, node, name string, content []byte) error {
	return d.withLocalFile(func(local string) error {
		if err := os.WriteFile(local, content, 0o644); err != nil {
			return err
		}
		return d.Cluster.Host(node).Put(ctx, local, name, 0o644)
	})
}

// withLocalFile calls do with an unused path in the run directory.
func (d *Deployment) withLocalFile(do func(path string) error) error {
	dir, err := os.MkdirTemp(string(d.record.Dir), "backup-")
	if err != nil {
		return err
	}
	err = do(filepath.Join(dir, "file"))
	return errors.Join(err, os.RemoveAll(dir))
}

// generation returns how often the cluster has been restored or rebuilt.
func (d *Deployment) generation() uint64 {
	if d.Phases == nil {
		return 0
	}
	return d.Phases.Env.Generation.Load()
}

// endTraces collects the traces while the nodes are down. What they append later is not checked.
func (d *Deployment) endTraces(ctx context.Context) error {
	return d.everyNode(ctx, func(ctx context.Context, node string) error {
		return d.collectFiles(ctx, node, d.Can.Artifacts(node))
	})
}

// Try performs one step on a cluster without clients, calls meanwhile if that is not nil, and heals the step. It
// returns the events of the step, its probes and the exits of nodes, or else why the fault is not supported. The fault
// add needs a removed node, so it is tried as a removal after which the node joins as a voter.
func (d *Deployment) Try(
	ctx context.Context, step schedule.Step, meanwhile func(),
) (events []histories.Event, lack string, err error) {
	step.Duration = time.Millisecond
	about := step.About()
	if support := d.survey.Support(about, about.WithDefaults(step.Params)); !support.Works {
		return nil, support.Why, nil
	}
	config := d.nemesisConfig()
	if about.NeedsRemovedNode() {
		step.Fault = "remove"
		config.Members = withoutLearners{config.Members, d.Can.MemberLimits}
	}
	config.Schedule.Steps = []schedule.Step{step}
	config.Say = nil
	config.Log = holdingLog{config.Log, meanwhile}
	if err := d.installTools(ctx, config.Schedule); err != nil {
		return nil, "", err
	}
	var mu sync.Mutex
	d.record.Recorder.OnEvent(func(e histories.Event) {
		mu.Lock()
		defer mu.Unlock()
		events = append(events, e)
	})
	err = nemesis.New(config).Run(ctx)
	d.record.Recorder.OnEvent(nil)
	mu.Lock()
	defer mu.Unlock()
	return slices.Clone(events), "", err
}

// holdingLog keeps a fault active during a call, because a step goes on only when its effect has been recorded.
type holdingLog struct {
	nemesis.Log
	meanwhile func()
}

func (l holdingLog) Record(e histories.Event) histories.Event {
	e = l.Log.Record(e)
	if l.meanwhile != nil && e.Fault != nil && e.Fault.Phase == histories.TookEffect {
		l.meanwhile()
	}
	return e
}

// withoutLearners makes a node that joins a voter at once.
type withoutLearners struct {
	membership.System
	limits clusters.MemberLimits
}

// Limits is what package membership asks for.
func (w withoutLearners) Limits() clusters.MemberLimits {
	w.limits.NoLearners = true
	return w.limits
}
