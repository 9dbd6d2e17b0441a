package linearizability

import (
	"context"
	"slices"

	"github.com/capsize-raft/capsize/histories"
)

// fileSample keeps the events of every n-th key of a file while the file is read, so that the sample for Porcupine
// needs no pass of its own. It ends with the keys that [scope.stride] selects.
type fileSample struct {
	scope
	stride int
	keys   []*fileKey
	total  int // The keys have kept this many operations.
}

// add keeps an event if its key is in the sample, and halves a sample that has become too large.
func (s *fileSample) add(k *fileKey, e *histories.Event) {
	if k.position%s.stride != 0 {
		return
	}
	if k.events == nil {
		s.keys = append(s.keys, k)
	}
	s.total -= k.kept
	k.keep(e, s.keyOperations)
	s.total += k.kept
	for s.total > s.operations {
		s.halve()
	}
}

func (s *fileSample) halve() {
	s.stride *= 2
	for _, k := range s.keys {
		if k.position%s.stride != 0 {
			s.total -= k.kept
			k.release()
		}
	}
	s.keys = slices.DeleteFunc(s.keys, func(k *fileKey) bool { return k.events == nil })
}

// keep stores an event for Porcupine, until the key begins more than maxOperations.
func (k *fileKey) keep(e *histories.Event, maxOperations int) {
	if e.Type == histories.Invoke && k.kept == maxOperations {
		k.isCut = true
	}
	if k.isCut {
		return
	}
	if e.Type == histories.Invoke {
		k.kept++
	}
	k.events = append(k.events, *e)
}

func (k *fileKey) release() {
	k.events, k.kept, k.isCut = nil, 0, false
}

// confirmFile gives Porcupine the accepted keys of a file that are in the sample. If all keys are required, it reads
// the file again for each part of the others that fits into memory.
func (c *Checker) confirmFile(ctx context.Context, path string, keys []*fileKey) (*confirmation, error) {
	ctx, cancel := withTimeout(ctx, c.Limits.Timeout)
	defer cancel()
	p := c.newConfirmation()
	var others []*fileKey
	for _, k := range keys {
		switch {
		case !k.isAccepted:
			k.release()
		case k.events != nil:
			p.checkKept(ctx, k)
		case c.Limits.RequireComplete:
			others = append(others, k)
		}
	}
	for len(others) > 0 {
		part, err := p.loadPart(ctx, path, others)
		if ctx.Err() != nil {
			break // The remaining keys keep their verdicts.
		}
		if err != nil {
			return nil, err
		}
		for _, k := range part {
			p.checkKept(ctx, k)
		}
		others = others[len(part):]
	}
	return p, nil
}

// loadPart loads the events of as many of the first keys as fit into memory, and returns those keys.
func (s scope) loadPart(ctx context.Context, path string, keys []*fileKey) ([]*fileKey, error) {
	part := make(map[string]*fileKey)
	total := 0
	for _, k := range keys {
		total += min(k.counted+k.failed, s.keyOperations)
		if total > s.operations {
			break
		}
		part[k.name] = k
	}
	err := scan(ctx, path, func(_ *histories.Scanner, e *histories.Event) {
		if k := part[e.Key]; k != nil && e.Process >= 0 {
			e.Refused = e.Refused && !Register.ignoresRefusal(e.F)
			k.keep(e, s.keyOperations)
		}
	})
	return keys[:len(part)], err
}

func (p *confirmation) checkKept(ctx context.Context, k *fileKey) {
	p.check(ctx, k.name, histories.Operations(k.events), k.isCut)
	k.release()
}
