package server

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"github.com/capsize-raft/capsize/raftnode/disk"
	"github.com/capsize-raft/capsize/raftnode/raft"
	"github.com/capsize-raft/capsize/raftnode/replica"
)

// saveSnapshot writes a snapshot in a separate goroutine while the replica continues. The replica
// is notified when the snapshot is durable and recorded in the log.
func (s *Server) saveSnapshot(group int, taken *replica.Snapshot) {
	s.background.Go(func() {
		s.saving <- struct{}{}
		err := SaveSnapshot(s.disk.Group(group), taken)
		<-s.saving
		s.metrics.snapshot("taken", err)
		s.writer.Do(func(d *disk.Disk) error {
			if err != nil {
				return err // after a failed write the disk cannot be trusted
			}
			if err := d.Group(group).CommitSnapshot(taken.Metadata); err != nil {
				return err
			}
			saved := func() { s.groups.Wake(group).SnapshotSaved() }
			s.background.Go(func() { _ = s.call(context.Background(), saved) }) // fails only if the node stops
			return nil
		})
	})
}

// sendSnapshot streams a snapshot to a node that lacks entries which are no longer in the log, in
// parallel to other messages.
func (s *Server) sendSnapshot(group int, m raft.Message) {
	done := func(err error) {
		s.metrics.snapshot("sent", err)
		if err != nil {
			s.config.Logf("sending the snapshot at %d to %s failed: %v", m.Snapshot.Metadata.Index, s.members.name(m.To), err)
		}
		sent := func() { s.groups.SnapshotSent(group, m.To, err == nil) }
		_ = s.call(context.Background(), sent) // fails only if the node stops
	}
	_, content, err := s.disk.Group(group).LoadSnapshot(m.Snapshot.Metadata.Index)
	if err != nil {
		s.background.Go(func() { done(err) }) // a newer snapshot replaced it, and will be sent instead
		return
	}
	var prefix []byte
	if s.config.Groups > 1 {
		prefix = binary.AppendUvarint(nil, uint64(group))
	}
	s.transport.SendSnapshot(m.To, raft.EncodeMessage(prefix, m), content, done)
}

var errBusy = errors.New("another snapshot is being received")

// receiveSnapshot receives a snapshot from a peer. It restores the state machine while it writes
// the content to the disk, and passes both to the replica when everything is durable.
func (s *Server) receiveSnapshot(from uint64, payload []byte, content io.Reader) (err error) {
	defer func() { s.metrics.snapshot("received", err) }()
	group := 0
	if s.config.Groups > 1 {
		number, size := binary.Uvarint(payload)
		if size <= 0 || number >= uint64(s.config.Groups) {
			return fmt.Errorf("node %d sent a snapshot of an unknown group", from)
		}
		group, payload = int(number), payload[size:]
	}
	m, err := raft.DecodeMessage(payload)
	if err != nil || m.Type != raft.MsgSnap || m.Snapshot == nil || m.To != s.id {
		return fmt.Errorf("node %d sent something else than a snapshot for this node: %w", from, err)
	}
	if !s.receiving.TryLock() {
		return errBusy
	}
	defer s.receiving.Unlock()
	store, err := ReceiveSnapshot(s.disk.Group(group), m.Snapshot, content)
	if err != nil {
		return err
	}
	s.config.Logf("received the snapshot at %d from %s", store.Applied(), s.members.name(from))
	return s.call(context.Background(), func() { s.groups.Wake(group).ReceiveSnapshot(m, store) })
}
