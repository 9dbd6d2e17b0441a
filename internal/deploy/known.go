package deploy

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/internal/run/launch"
	"github.com/capsize-raft/capsize/nemesis"
)

// knownExits has the nodes whose processes have exited with a known finding, and were not started since.
type knownExits struct {
	nodes    sync.Map
	injector atomic.Pointer[nemesis.Nemesis] // nil until it owns the processes
}

func (k *knownExits) has(node string) bool {
	_, hasExited := k.nodes.Load(node)
	return hasExited
}

// beforeStart is called before every start of a node's process.
func (d *Deployment) beforeStart(node string) {
	d.knownExits.nodes.Delete(node)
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
	d.knownExits.nodes.Store(node, true)
	time.AfterFunc(launch.KnownExitPause, func() {
		d.mu.Lock()
		isOver := d.stage == stopping
		d.mu.Unlock()
		if isOver || !d.knownExits.has(node) {
			return
		}
		ctx, cancel := context.WithTimeout(context.Background(), takeDownLimit)
		defer cancel()
		var err error
		if injector := d.knownExits.injector.Load(); injector != nil {
			err = injector.RestartAfterKnownExit(ctx, node)
		} else {
			err = d.Controller.Start(ctx, node, d.Process(node))
		}
		if err != nil {
			d.progress.Say("%s was not started again after a known finding: %v", node, err)
		}
	})
}
