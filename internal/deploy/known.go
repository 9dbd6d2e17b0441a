package deploy

import (
	"context"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/run/knownlogs"
	"github.com/capsize-raft/capsize/nemesis"
)

// knownExits has the nodes whose processes have exited with a known finding, and were not started since.
type knownExits struct {
	mu       sync.Mutex
	nodes    map[string]bool
	injector *nemesis.Nemesis // nil until it owns the processes
}

func (k *knownExits) set(node string, exited bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.nodes == nil {
		k.nodes = make(map[string]bool)
	}
	k.nodes[node] = exited
}

func (k *knownExits) has(node string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.nodes[node]
}

func (k *knownExits) handOver(injector *nemesis.Nemesis) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.injector = injector
}

func (k *knownExits) owner() *nemesis.Nemesis {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.injector
}

// beforeStart is called before every start of a node's process.
func (d *Deployment) beforeStart(node string) {
	d.knownExits.set(node, false)
	if d.Can.Starting != nil {
		d.Can.Starting(node)
	}
	if d.releases == nil {
		return
	}
	for name, release := range d.releases.installed { // their templates must know that the next start is a restart
		if name != "" && release.can.Starting != nil {
			release.can.Starting(node)
		}
	}
}

// hasKnownExit returns the function with which the nemesis asks for known exits; nil if there can be none.
func (d *Deployment) hasKnownExit() func(node string) bool {
	if !d.plan.Known.HasCrashes() {
		return nil
	}
	return d.knownExits.has
}

// restartLater starts a process again that has exited with a known finding. It does not block.
func (d *Deployment) restartLater(node string) {
	d.knownExits.set(node, true)
	time.AfterFunc(knownlogs.ExitPause, func() {
		d.mu.Lock()
		isOver := d.stage == stopping
		d.mu.Unlock()
		if isOver || !d.knownExits.has(node) {
			return
		}
		ctx, cancel := context.WithTimeout(context.Background(), takeDownLimit)
		defer cancel()
		var err error
		if injector := d.knownExits.owner(); injector != nil {
			err = injector.RestartAfterKnownExit(ctx, node)
		} else {
			err = d.Controller.Start(ctx, node, d.Process(node))
		}
		if err != nil {
			d.progress.Say("%s was not started again after a known finding: %v", node, err)
		}
	})
}
