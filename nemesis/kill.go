package nemesis

import (
	"context"
	"fmt"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/nemesis/control"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// killed is the effect of faults that end the processes of their nodes at once.
var killed = histories.FaultEffect{Process: histories.ProcessEnded, TakesLeader: true}

// staysDown is the effect of those that restart the processes only at the end.
var staysDown = histories.FaultEffect{Process: histories.ProcessEnded, TakesLeader: true, Silences: true}

// planDown is the plan of a fault whose targets take no part in the cluster while it is active.
func planDown(scene Scene) (Planned, error) {
	return Planned{Nodes: scene.Targets, Down: scene.Targets, Detail: strings.Join(scene.Targets, " ")}, nil
}

// kill ends processes with SIGKILL, and restarts them.
type kill struct{}

func (kill) About() About {
	return About{
		Name: "kill", Group: "kill", Effect: staysDown,
		Meaning: "kills the process (SIGKILL) and restarts it at the end: what it had not written is lost",
		Target:  schedule.Always(One),
		Cards: []Card{
			card(Minority, nil, 1, 3), card(Leader, nil, 1, 1),
			card(One, nil, 3, 1), card(Majority, nil, 3, 3), card(All, nil, 3, 1),
		},
	}
}

func (kill) Plan(scene Scene) (Planned, error) { return planDown(scene) }

func (kill) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.end(ctx, p, "kill")
}

func (kill) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.restart(ctx, p)
}

// end ends the processes of all targets by a signal.
func (i *Injector) end(ctx context.Context, p Planned, signal string) (Proof, error) {
	return onEach(p.Nodes, func(node string) (string, error) { return i.processes.EndTogether(ctx, node, p.ID, signal) })
}

// restart heals a fault that only ends processes. Other steps may have restarted all of them already.
func (i *Injector) restart(ctx context.Context, p Planned) (Proof, error) {
	proof, err := i.restore(ctx, p, Proof{})
	if err == nil && len(proof.Lines) == 0 {
		proof.Lines = []string{"all targets run and had answered"}
	}
	return proof, err
}

// term ends processes with SIGTERM, and restarts them.
type term struct{}

func (term) About() About {
	return About{
		Name: "term", Group: "kill", Effect: staysDown,
		Meaning: "asks the process to exit (SIGTERM, unless the system defines another way) and restarts it at the end: " +
			"an orderly restart, with everything that the system does at shutdown",
		Params: []Param{{
			Name: "patience", Kind: Duration, Default: "5s", Least: "100ms", Most: "30s",
			Meaning: "how long the process may take to exit; after that it is killed, and the fault did not take effect",
		}},
		Target: schedule.Always(One),
		Cards:  []Card{card(Leader, nil, 3, 1), card(Minority, nil, 3, 3)},
	}
}

func (term) Plan(scene Scene) (Planned, error) { return planDown(scene) }

func (term) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	ctx, cancel := context.WithTimeout(ctx, p.Params.Duration("patience"))
	defer cancel()
	return i.end(ctx, p, "term")
}

func (term) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.restart(ctx, p)
}

// crashLoop kills processes again and again.
type crashLoop struct{}

func (crashLoop) About() About {
	return About{
		Name: "crash-loop", Group: "kill", Effect: killed,
		Meaning: "kills the process, restarts it, and kills it again after a while, over and over: a crash loop under a " +
			"supervisor",
		Params: []Param{
			{
				Name: "up", Kind: Duration, Default: "400ms", Least: "10ms", Most: "10m",
				Meaning: "how long it runs between two kills",
			},
			{Name: "down", Kind: Duration, Default: "100ms", Least: "0s", Most: "10m", Meaning: "how long it stays down"},
		},
		Target: schedule.Always(One),
		Cards: []Card{
			card(One, nil, 2, 3), card(Leader, nil, 3, 3),
			card(Minority, map[string]string{"up": "1.5s"}, 3, 3),
		},
	}
}

func (crashLoop) Plan(scene Scene) (Planned, error) { return planDown(scene) }

func (crashLoop) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.end(ctx, p, "kill")
}

// Sustain restarts and kills each target, independently of the others.
func (crashLoop) Sustain(ctx context.Context, i *Injector, p Planned) ([]string, error) {
	proof, err := onEach(p.Nodes, func(node string) (string, error) {
		for kills := 1; ; kills++ {
			result := fmt.Sprintf("%s: killed %d times", node, kills)
			if !control.Sleep(ctx, p.Params.Duration("down")) {
				return result, nil
			}
			// A command that has begun is completed, so that it is known whether the process runs.
			uncut, cancel := context.WithTimeout(context.WithoutCancel(ctx), commandLimit+p.Params.Duration("up"))
			err := i.processes.Restart(uncut, node, p.ID)
			if err == nil && control.Sleep(ctx, p.Params.Duration("up")) {
				_, err = i.processes.EndTogether(uncut, node, p.ID, "kill")
				cancel()
				if err != nil {
					return result, err
				}
				continue
			}
			cancel()
			return result, err
		}
	})
	return proof.Lines, err
}

func (crashLoop) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.restart(ctx, p)
}

// rollingRestart restarts one target after the other.
type rollingRestart struct{}

func (rollingRestart) About() About {
	return About{
		Name: "rolling-restart", Group: "kill",
		Effect: histories.FaultEffect{Process: histories.ProcessEnded}, // the leader may be the last target
		Meaning: "ends one target after the other, restarts it, and waits until it serves, for as long as the step lasts: " +
			"a rolling upgrade",
		Params: []Param{
			{Name: "signal", Default: "term", Allowed: []string{"term", "kill"}, Meaning: "how each of them ends"},
			{
				Name: "down", Kind: Duration, Default: "100ms", Least: "0s", Most: "10m",
				Meaning: "how long each of them stays down",
			},
		},
		Target: schedule.Always(All),
		Cards:  []Card{card(All, nil, 3, 3), card(All, map[string]string{"signal": "kill"}, 3, 3)},
	}
}

func (rollingRestart) Plan(scene Scene) (Planned, error) {
	planned := Planned{Nodes: scene.Targets, Detail: strings.Join(scene.Targets, ", then ")}
	planned.Down = planned.Nodes[:1] // one at a time, though not always this one
	return planned, nil
}

// Inject ends the first target.
func (rollingRestart) Inject(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	p.Nodes = p.Nodes[:1]
	return i.end(ctx, p, p.Params["signal"])
}

// Sustain restarts one target after the other.
func (rollingRestart) Sustain(ctx context.Context, i *Injector, p Planned) ([]string, error) {
	restarts := 0
	result := func() []string { return []string{fmt.Sprintf("%d restarts, one after the other", restarts)} }
	for next := 0; ; next = (next + 1) % len(p.Nodes) {
		node := p.Nodes[next]
		uncut, cancel := context.WithTimeout(context.WithoutCancel(ctx), commandLimit+p.Params.Duration("down")+i.readyLimit)
		var err error
		if restarts > 0 {
			_, err = i.processes.EndTogether(uncut, node, p.ID, p.Params["signal"])
		}
		if err == nil && control.Sleep(ctx, p.Params.Duration("down")) {
			err = i.processes.Restart(uncut, node, p.ID)
			if err == nil && i.processes.DownBy(node) == 0 {
				restarts++
				err = i.processes.AwaitServing(uncut, node)
			}
		}
		cancel()
		if err != nil || ctx.Err() != nil {
			return result(), err
		}
	}
}

func (rollingRestart) Heal(ctx context.Context, i *Injector, p Planned) (Proof, error) {
	return i.restart(ctx, p)
}
