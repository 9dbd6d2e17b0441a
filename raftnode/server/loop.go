package server

import (
	"context"
	"errors"
	"time"

	"github.com/capsize-raft/capsize/raftnode/disk"
	"github.com/capsize-raft/capsize/raftnode/raft"
	"github.com/capsize-raft/capsize/raftnode/replica"
)

// request is a client's request to the loop.
type request struct {
	replica.Request
	reply chan<- replica.Reply // has a buffer for the reply
}

// packet is a [replica.Packet] from a peer.
type packet struct {
	from uint64
	data []byte
}

// Limits for the input that the loop reads before it processes the output, and for the outputs that
// it processes together.
const (
	maxInputsAtOnce  = 512
	maxOutputsAtOnce = 16
)

// loop runs the replica until ctx ends or an error occurs.
func (s *Server) loop(ctx context.Context) error {
	ticker := time.NewTicker(s.config.Tick)
	defer ticker.Stop()
	last := time.Now()
	for {
		if err := s.processOutput(); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case m := <-s.inbox:
			s.groups.Wake(0).Receive(m)
		case p := <-s.packets:
			s.receivePacket(p)
		case q := <-s.requests:
			s.accept(q)
		case call := <-s.calls:
			call()
		case <-s.writer.wake:
		case <-ticker.C:
			var ticks int
			ticks, last = ticksSince(last, time.Now(), s.config.Tick)
			for range ticks {
				s.groups.Tick()
			}
			s.groups.TakeSnapshots(s.disk.Pinning())
		}
		s.readQueued()
		if err := s.writer.Err(); err != nil {
			return err
		}
		s.finishWrites()
	}
}

// finishWrites reports durable writes to the replica.
func (s *Server) finishWrites() {
	for done := s.writer.done.Load(); s.persisted < done; {
		s.persisted++
		s.groups.Persisted(s.persisted)
	}
}

// ticksSince returns the number of ticks since last, and the time from which to count the next
// ones.
func ticksSince(last, now time.Time, tick time.Duration) (ticks int, from time.Time) {
	passed := now.Sub(last) / tick
	if passed > maxTicksAtOnce {
		return maxTicksAtOnce, now // the process was paused: that time does not count
	}
	return int(passed), last.Add(passed * tick)
}

// readQueued reads the queued input, which then shares a disk write, a packet and a trace write.
func (s *Server) readQueued() {
	for range maxInputsAtOnce {
		select {
		case m := <-s.inbox:
			s.groups.Wake(0).Receive(m)
		case p := <-s.packets:
			s.receivePacket(p)
		case q := <-s.requests:
			s.accept(q)
		default:
			return
		}
	}
}

func (s *Server) receivePacket(p packet) {
	if err := s.groups.Receive(p.from, p.data); err != nil {
		s.config.Logf("dropped a packet from node %d: %v", p.from, err)
	}
}

// accept passes a client's request to the replica.
func (s *Server) accept(q request) {
	s.lastID++
	q.ID = s.lastID
	s.waiting[q.ID] = q.reply
	s.groups.Request(q.Request)
}

// call runs f in the loop, which owns the replica, and waits for it.
func (s *Server) call(ctx context.Context, f func()) error {
	done := make(chan struct{})
	select {
	case s.calls <- func() { f(); close(done) }:
	case <-s.stopped:
		return errStopping
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case <-done:
		return nil
	case <-s.stopped:
		return errStopping
	}
}

// statuses returns the status of each group.
func (s *Server) statuses(ctx context.Context) ([]replica.Status, error) {
	all := make([]replica.Status, s.groups.Len())
	err := s.call(ctx, func() {
		for group := range all {
			all[group] = s.groups.Status(group)
		}
	})
	return all, err
}

var errStopping = errors.New("the node is stopping")

// processOutput processes the replica's output.
func (s *Server) processOutput() error {
	for s.groups.HasOutput() {
		out := s.groups.Output()
		// The Output of several groups is merged already.
		for i := 1; i < maxOutputsAtOnce && s.groups.Len() == 1 && s.groups.HasOutput(); i++ {
			merge(&out, s.groups.Output())
		}
		if s.groups.Err() != nil {
			return s.groups.Err() // nothing that depends on an invalid state may be sent
		}
		if out.Members != nil {
			s.updateMembers(out.Members) // first: the trace needs their names
		}
		if s.trace != nil {
			if err := s.trace.Write(out.Events); err != nil {
				return err
			}
		}
		s.writer.Add(out.Writes)
		s.finishWrites()
		for _, m := range out.Messages {
			s.transport.Send(m.To, raft.EncodeMessage(make([]byte, 0, encodedSize(m)), m))
		}
		for _, m := range out.SendSnapshots {
			s.sendSnapshot(out.Group, m)
		}
		if out.SaveSnapshot != nil {
			s.saveSnapshot(out.Group, out.SaveSnapshot)
		}
		if index := out.Compact; index > 0 {
			s.writer.Do(func(d *disk.Disk) error { return d.Compact(index) })
		}
		for _, reply := range out.Replies {
			s.waiting[reply.ID] <- reply
			delete(s.waiting, reply.ID)
		}
		s.groups.Recycle(out)
	}
	for _, p := range s.groups.Packets() {
		s.transport.Send(p.To, p.Data)
	}
	s.publish()
	return s.groups.Err()
}

// merge appends the next output.
func merge(out *replica.Output, more replica.Output) {
	out.Events = append(out.Events, more.Events...)
	out.Writes = append(out.Writes, more.Writes...)
	out.Messages = append(out.Messages, more.Messages...)
	out.SendSnapshots = append(out.SendSnapshots, more.SendSnapshots...)
	out.Replies = append(out.Replies, more.Replies...)
	out.Compact = max(out.Compact, more.Compact)
	if more.Members != nil {
		out.Members = more.Members
	}
	if more.SaveSnapshot != nil {
		out.SaveSnapshot = more.SaveSnapshot
	}
}

// updateMembers connects to new members, and disconnects from removed ones.
func (s *Server) updateMembers(members *replica.Members) {
	present := map[uint64]bool{}
	for _, id := range members.Leaving {
		present[id] = true
	}
	for _, m := range members.List {
		present[m.ID] = true
		s.members.set(m)
		if s.trace != nil {
			s.trace.Name(m.ID, identity(m.ID, m.Name))
		}
		if m.ID == s.id {
			s.transport.Advertise(m.Address) // After a restart, a node that has joined finds its address only in its log.
		} else {
			s.transport.AddPeer(m.ID, s.members.address(m))
		}
	}
	if s.config.Groups > 1 { // a node that leaves one group is still needed for the others
		return
	}
	for id := range s.members.all() {
		if id <= members.Last && !present[id] && id != s.id {
			s.transport.RemovePeer(id)
		}
	}
	if s.id <= members.Last && !present[s.id] {
		s.leave()
	}
}

// encodedSize estimates the size of an encoded message.
func encodedSize(m raft.Message) int {
	size := 64 + len(m.Context)
	for _, e := range m.Entries {
		size += len(e.Data) + 32
	}
	return size
}

// publish makes the replica's status available to other goroutines.
func (s *Server) publish() {
	status := s.groups.Status(0)
	before := s.status.Swap(&status)
	if before == nil {
		return
	}
	if before.Leader != status.Leader {
		s.metrics.leaders.Inc()
	}
	if s.applied != s.groups.Applied() && s.moved != nil {
		close(s.moved)
		s.moved = nil
	}
	s.applied = s.groups.Applied()
}
