package server

// This file connects a replica to its disk: it opens both, writes the replica's output, and saves and
// receives snapshots.

import (
	"errors"
	"fmt"
	"io"

	"github.com/capsize-raft/capsize/raftnode/disk"
	"github.com/capsize-raft/capsize/raftnode/kv"
	"github.com/capsize-raft/capsize/raftnode/raft"
	"github.com/capsize-raft/capsize/raftnode/replica"
)

// OpenGroups opens a node's disk, replays its log, and returns the replicas with that state. It sets the fields of
// config that come from the disk: Incarnation, Storage and Store. Each start and each group gets a seed of its own:
// with the same timeouts, two nodes whose elections collided would collide again.
func OpenGroups(options disk.Options, config replica.Config) (*disk.Disk, *replica.Groups, error) {
	d, err := disk.Open(options)
	if err != nil {
		return nil, nil, err
	}
	config.Incarnation = d.Incarnation()
	config.Seed += d.Incarnation() << 32
	replicas := make([]*replica.Replica, max(options.Groups, 1))
	for i := range replicas {
		config.Storage = d.Group(i).Storage()
		if config.Store, err = restoreStore(d.Group(i)); err == nil {
			replicas[i], err = replica.New(config)
		}
		if err != nil {
			return nil, nil, errors.Join(fmt.Errorf("data in %s: %w", options.Dir, err), d.Close())
		}
		config.Seed += 1 << 48
	}
	return d, replica.NewGroups(replicas), nil
}

// restoreStore restores the state machine from the current snapshot; nil if there is none.
func restoreStore(d *disk.Disk) (*kv.Store, error) {
	snapshot, err := d.Storage().Snapshot()
	if errors.Is(err, raft.ErrSnapshotTemporarilyUnavailable) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	_, content, err := d.LoadSnapshot(snapshot.Metadata.Index)
	if err != nil {
		return nil, err
	}
	store, err := kv.Restore(content)
	return store, errors.Join(err, content.Close())
}

// Job is a write, or another operation on the disk of Write.Group.
type Job struct {
	replica.Write
	Do func(*disk.Disk) error
}

// Append appends a group of jobs to the log, and performs the other operations among them. If sync is true,
// a sync must follow before the writes count as durable. installed: they replace the log by a snapshot, so older
// ones can be removed after it.
func Append(d *disk.Disk, group []Job) (sync, installed bool, err error) {
	for _, job := range group {
		d := d.Group(job.Group)
		if job.Do != nil {
			err = job.Do(d)
		} else {
			err = d.Append(job.HardState, job.Snapshot, job.Entries)
			sync, installed = sync || job.Sync, installed || job.Snapshot != nil
		}
		if err != nil {
			return false, false, err
		}
	}
	return sync, installed, nil
}

// SaveSnapshot saves a snapshot that the replica has taken. The snapshot takes effect with [disk.Disk.CommitSnapshot].
func SaveSnapshot(d *disk.Disk, taken *replica.Snapshot) error {
	return d.SaveSnapshot(taken.Snapshot, func(w io.Writer) error {
		_, err := taken.View.WriteTo(w)
		return err
	})
}

// ReceiveSnapshot saves the content of a received snapshot while it restores the state machine from it. When
// it returns, the content is durable, and both can be passed to the replica.
func ReceiveSnapshot(d *disk.Disk, s *raft.Snapshot, content io.Reader) (store *kv.Store, err error) {
	index := s.Metadata.Index
	err = d.SaveSnapshot(s, func(w io.Writer) (err error) {
		store, err = kv.Restore(io.TeeReader(content, w))
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("receive the snapshot at %d: %w", index, err)
	}
	if store.Applied() != index {
		return nil, fmt.Errorf("receive the snapshot at %d: its content is that of %d", index, store.Applied())
	}
	return store, nil
}
