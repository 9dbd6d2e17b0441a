package replica

import (
	"fmt"
	"slices"
)

// outlet is the part of [Groups] that differs between one group and several: how their work leaves the node, and how
// they learn that it is done. Its exported methods are those of Groups.
type outlet interface {
	Applied() uint64
	Err() error
	Persisted(number uint64)
	HasOutput() bool
	Output() Output
	Recycle(done Output)
	ticked() // before the groups get the tick
}

// single is the outlet of a single group, whose replica's work leaves unchanged.
type single struct{ *Replica }

func (s single) Applied() uint64 { return s.store.Applied() }

func (single) ticked() {}

// combined is the outlet of several groups, which share syncs and packets.
type combined struct{ *Groups }

func (s combined) ticked() {
	if s.now%s.config.HeartbeatTick == 0 {
		s.beat()
	}
}

func (s combined) Applied() uint64 { return s.applied }

func (s combined) Err() error { return s.failure }

func (s combined) Persisted(number uint64) {
	if len(s.pending) == 0 || number != s.number-uint64(len(s.pending))+1 {
		s.failure = fmt.Errorf("disk write %d finished out of order", number)
		return
	}
	write := s.pending[0]
	s.pending = s.pending[1:]
	write.group.Persisted(write.number)
	s.touch(write.group)
}

func (s combined) HasOutput() bool {
	return s.failure == nil && (len(s.touched) > 0 || slices.ContainsFunc(s.peers, peer.canStream))
}

// maxEvents limits the events of an Output while a long log is applied.
const maxEvents = 4096

func (s combined) Output() Output {
	out := s.spare
	s.spare = Output{}
	if len(s.touched) == 0 {
		s.startStream(&out)
	}
	for len(s.touched) > 0 && out.SaveSnapshot == nil && len(out.Events) < maxEvents {
		g := s.touched[len(s.touched)-1]
		if g.HasOutput() {
			more := g.Output()
			s.collect(&out, g, &more)
			g.Recycle(more)
			continue
		}
		if err := g.Err(); err != nil {
			s.failure = fmt.Errorf("group %d: %w", g.index, err)
			return Output{}
		}
		g.touched = false
		s.touched = s.touched[:len(s.touched)-1]
	}
	return out
}

func (s combined) Recycle(done Output) { s.spare = done.emptied() }
