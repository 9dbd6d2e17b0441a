package faults

import (
	"context"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/wait"
)

// recovery is a call of [Cluster].AwaitRecovery.
type recovery struct {
	done chan struct{} // is closed when it has returned
	stop context.CancelFunc
}

// awaitsRecovery reports whether a step that is due must wait until the cluster has recovered from the earlier steps.
// The later steps then wait as long, so that they keep their distances.
func (n *Nemesis) awaitsRecovery(s *step) bool {
	if !s.AfterRecovery || s.recovered || n.cluster.AwaitRecovery == nil {
		return false
	}
	isOpen := func(earlier step) bool { return earlier.phase != over }
	if n.recovery == nil && !slices.ContainsFunc(n.steps[:s.id-1], isOpen) {
		n.beginRecovery()
	}
	if n.recovery != nil && wait.Closed(n.recovery.done) {
		n.endRecovery()
		s.recovered = true
		return false
	}
	delay := n.now + poll - s.At
	for i := s.id - 1; i < len(n.steps); i++ {
		later := &n.steps[i]
		later.At += delay
		later.next = later.At
	}
	return true
}

func (n *Nemesis) beginRecovery() {
	ctx, stop := context.WithCancel(context.Background())
	done := make(chan struct{})
	n.recovery = &recovery{done: done, stop: stop}
	n.cluster.Procedures.Go(func() {
		defer close(done)
		n.cluster.AwaitRecovery(ctx)
	})
}

func (n *Nemesis) endRecovery() {
	if n.recovery != nil {
		n.recovery.stop()
		n.recovery = nil
	}
}
