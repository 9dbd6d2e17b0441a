package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"net/http"
	"reflect"
	"time"

	"github.com/capsize-raft/capsize/systems/library/store"

	"github.com/hashicorp/raft"
)

// habits are the ways in which production programs differ in their use of this library.
type habits struct {
	store.Habits
	reads              string // log, barrier or verify
	logCache           int
	monotonicLog       bool
	groupedApply       bool
	unindexedChanges   bool
	untargetedTransfer bool
	fromBackup         bool
	messageFault       store.MessageFault
}

func (h *habits) flags() {
	h.Flags()
	h.messageFault.Flag(faultyTypes)
	store.ChoiceFlag(&h.reads, "reads", "what confirms a read: an entry of the log, Barrier or VerifyLeader",
		"log", "barrier", "verify")
	flag.IntVar(&h.logCache, "log-cache", 0, "number of entries in a LogCache; 0: none")
	flag.BoolVar(&h.monotonicLog, "monotonic-log", false, "declare the log a MonotonicLogStore")
	flag.BoolVar(&h.groupedApply, "grouped-apply", false, "make the state machine a BatchingFSM")
	flag.BoolVar(&h.unindexedChanges, "unindexed-changes", false, "change the members without the previous index")
	flag.BoolVar(&h.untargetedTransfer, "untargeted-transfer", false, "let the library choose some new leaders")
	flag.BoolVar(&h.fromBackup, "from-backup", false, "restore a backup before the first command")
}

// configure changes the settings of a member.
func (h *habits) configure(settings *raft.Config, id uint64) {
	timeout := settings.ElectionTimeout * time.Duration(h.ElectionTicks(id)) / 10
	settings.HeartbeatTimeout = timeout
	settings.ElectionTimeout = timeout
	settings.LeaderLeaseTimeout = timeout / 2
	settings.SnapshotInterval = max(settings.SnapshotInterval, h.SnapshotPause())
	if h.HasPreVote(id) {
		return
	}
	// Releases before v1.7 have neither pre-votes nor this field.
	if disabled := reflect.ValueOf(settings).Elem().FieldByName("PreVoteDisabled"); disabled.IsValid() {
		disabled.SetBool(true)
	}
}

// monotonicLog asks the library to leave no gap between the entries of a log.
type monotonicLog struct{ raft.LogStore }

// IsMonotonic returns true.
func (monotonicLog) IsMonotonic() bool { return true }

// wrap returns the log as the library is to use it.
func (h *habits) wrap(logs raft.LogStore) (raft.LogStore, error) {
	if h.monotonicLog {
		logs = monotonicLog{logs}
	}
	if h.logCache == 0 {
		return logs, nil
	}
	return raft.NewLogCache(h.logCache, logs)
}

// position is that of an entry in the log.
type position struct{ term, index uint64 }

// read reads a key from the leader's own state machine. It has no effects, so its errors are definite.
func (s *server) read(key string) (store.Result, error) {
	confirm := s.awaitBarrier
	if s.habits.reads == "verify" {
		confirm = s.verify
	}
	err := confirm()
	switch {
	case errors.Is(err, raft.ErrNotLeader):
		return store.Result{}, err
	case err != nil:
		return store.Result{}, store.NotDone("read: " + err.Error())
	}
	return s.state.Get(key), nil
}

// awaitBarrier returns when the state machine has all entries that were committed before the call.
func (s *server) awaitBarrier() error {
	term := s.Status().Term
	future := s.raft.Barrier(applyLimit)
	if err := future.Error(); err != nil {
		return err
	}
	if entry, hasIndex := future.(raft.IndexFuture); hasIndex && s.Status().Term == term {
		s.barrier.Store(&position{term, entry.Index()})
	}
	return nil
}

// verify is like awaitBarrier, but needs no entry if the state machine is up to date (dissertation 6.4). VerifyLeader
// says only that the node leads. So it must have committed a barrier in this term, and applied its commit index.
func (s *server) verify() error {
	before := s.Status()
	barrier := s.barrier.Load()
	if barrier == nil || barrier.term != before.Term || max(barrier.index, s.state.Applied()) < before.Commit {
		return s.awaitBarrier()
	}
	if err := s.raft.VerifyLeader().Error(); err != nil {
		return err
	}
	if s.Status().Term != before.Term {
		return raft.ErrLeadershipLost
	}
	return nil
}

// lead prepares each term that this node leads, until the process ends.
func (s *server) lead() {
	for leads := range s.raft.LeaderCh() {
		s.habits.Stalls.Leads.Store(leads)
		for leads {
			err := s.prepareTerm()
			if err == nil {
				break
			}
			log.Printf("prepare the term: %v", err)
			time.Sleep(applyLimit / 10)
			leads = s.raft.State() == raft.Leader
		}
	}
}

// prepareTerm waits until the state machine has the entries of earlier terms. It then restores the backup, unless an
// earlier leader has.
func (s *server) prepareTerm() error {
	if err := s.awaitBarrier(); err != nil || !s.awaitsBackup() {
		return err
	}
	if err := s.restoreBackup(); err != nil {
		return fmt.Errorf("restore the backup: %w", err)
	}
	return nil
}

// backupKey is the only key of the backup. No workload uses it.
const backupKey = "from the backup"

// awaitsBackup reports whether the node must refuse commands. The library allows Restore only in a fresh cluster,
// because the leader commits the backup ahead of its followers.
func (s *server) awaitsBackup() bool { return s.habits.fromBackup && !s.state.Get(backupKey).Found }

func (s *server) restoreBackup() error {
	backup := store.New()
	backup.SnapshotBytes = s.habits.StateBytes
	backup.Apply(1, fmt.Appendf(nil, `{"op": "put", "key": %q}`, backupKey))
	data, err := backup.Snapshot()
	if err != nil {
		return err
	}
	meta := &raft.SnapshotMeta{Version: raft.SnapshotVersionMax, Index: 1, Term: 1, Size: int64(len(data))}
	return s.raft.Restore(meta, bytes.NewReader(data), 0)
}

// prepareStop transfers the leadership, finishes the requests of clients, and takes a snapshot for the next start. The
// node stops in any case, so it ignores errors, and does not wait long for any step.
func (s *server) prepareStop(clients *http.Server) {
	for _, step := range []func(context.Context){
		func(context.Context) { _ = s.raft.LeadershipTransfer().Error() },
		func(ctx context.Context) { _ = clients.Shutdown(ctx) },
		func(ctx context.Context) { _ = s.Maintain(ctx) },
	} {
		ctx, cancel := context.WithTimeout(context.Background(), store.StopLimit)
		go func() {
			defer cancel()
			step(ctx)
		}()
		<-ctx.Done()
	}
}
