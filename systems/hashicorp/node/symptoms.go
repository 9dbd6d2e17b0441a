package main

import (
	"bytes"
	"errors"
	"log"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// The library logs nothing when some of its open bugs occur. The node logs their symptoms, so that the entries of known
// findings can tell them from new bugs. It only watches, and changes no call.

// stuckAfter is much longer than any timeout of the transport.
const stuckAfter = 5 * time.Second

// watchedTransport logs a pipeline that is stuck, as in bug 612.
type watchedTransport struct {
	*raft.NetworkTransport

	mu   sync.Mutex
	open []*watchedPipeline
}

type watchedPipeline struct {
	raft.AppendPipeline
	transport *watchedTransport
	to        raft.ServerID
	since     atomic.Pointer[time.Time] // when the present call began; nil: there is none
}

// AppendEntriesPipeline opens a pipeline.
func (t *watchedTransport) AppendEntriesPipeline(id raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	inner, err := t.NetworkTransport.AppendEntriesPipeline(id, to)
	if err != nil {
		return nil, err
	}
	p := &watchedPipeline{AppendPipeline: inner, transport: t, to: id}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.open = append(t.open, p)
	return p, nil
}

// logStuck logs each call once that has not returned for a long time.
func (t *watchedTransport) logStuck() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.open {
		since := p.since.Load()
		if since != nil && time.Since(*since) > stuckAfter && p.since.CompareAndSwap(since, nil) {
			log.Printf("the pipeline to %s has accepted no request for %s", p.to, stuckAfter)
		}
	}
}

// AppendEntries sends a request.
func (p *watchedPipeline) AppendEntries(
	request *raft.AppendEntriesRequest, response *raft.AppendEntriesResponse,
) (raft.AppendFuture, error) {
	now := time.Now()
	p.since.Store(&now)
	defer p.since.Store(nil)
	return p.AppendPipeline.AppendEntries(request, response)
}

// Close closes the pipeline.
func (p *watchedPipeline) Close() error {
	t := p.transport
	t.mu.Lock()
	t.open = slices.DeleteFunc(t.open, func(other *watchedPipeline) bool { return other == p })
	t.mu.Unlock()
	return p.AppendPipeline.Close()
}

// watchedTerms logs if the stored term is written by two goroutines at once, or falls while the process runs. Both
// happen because the library handles heartbeats outside of its main loop. It also logs the vote of a new member
// without entries, which a candidate may count for an earlier member at the same address.
type watchedTerms struct {
	raft.StableStore
	isNew   func() bool
	writers atomic.Int32
	last    atomic.Uint64
}

// SetUint64 stores a number.
func (w *watchedTerms) SetUint64(key []byte, value uint64) error {
	if string(key) == "CurrentTerm" {
		overlaps := w.writers.Add(1) > 1
		defer w.writers.Add(-1)
		if last := w.last.Swap(value); value < last || overlaps && value != last {
			log.Printf("the terms %d and %d are stored in a race", last, value)
		}
	}
	if string(key) == "LastVoteTerm" && w.isNew() {
		log.Printf("voted in term %d without a configuration", value)
	}
	return w.StableStore.SetUint64(key, value)
}

// watchedLog logs if the entries after a snapshot are deleted because of a conflict before it. The library keeps the
// entries that a snapshot has replaced, so a late request of the leader can conflict with one of them.
type watchedLog struct {
	raft.LogStore
	restoredAt   *atomic.Uint64
	firstDeleted atomic.Pointer[raft.Log] // of a range that includes the snapshot; nil once entries have been stored
}

// DeleteRange deletes entries. Only the next entries show whether that is a compaction or the result of a conflict.
func (w *watchedLog) DeleteRange(from, to uint64) error {
	var first raft.Log
	if at := w.restoredAt.Load(); from <= at && at < to && w.GetLog(from, &first) == nil {
		w.firstDeleted.Store(&first)
	}
	return w.LogStore.DeleteRange(from, to)
}

// StoreLogs stores entries.
func (w *watchedLog) StoreLogs(entries []*raft.Log) error {
	old := w.firstDeleted.Swap(nil)
	if old != nil && len(entries) > 0 && entries[0].Index == old.Index && entries[0].Term != old.Term {
		log.Printf("a conflict at entry %d has deleted the entries after a later snapshot", old.Index)
	}
	return w.LogStore.StoreLogs(entries)
}

// logForeignTerm logs if the node has appended an entry in a term that another member leads, as in bug 695. future is
// that of the entry, and has ended.
func (s *server) logForeignTerm(future raft.Future, kind raft.LogType, data []byte) {
	appended, hasIndex := future.(raft.IndexFuture)
	if !hasIndex || !errors.Is(future.Error(), raft.ErrLeadershipLost) {
		return
	}
	var entry raft.Log
	if s.logs.GetLog(appended.Index(), &entry) != nil || entry.Type != kind || !bytes.Equal(entry.Data, data) {
		return
	}
	if status := s.Status(); entry.Term == status.Term && status.Leader != "" && !status.Leads {
		log.Printf("entry %d was appended in term %d, which %s leads", entry.Index, entry.Term, status.Leader)
	}
}

// logRollback logs if a snapshot has replaced a later state. before is the last command that the state had.
func (m *machine) logRollback(before uint64) {
	if now := m.Applied(); now < before {
		log.Printf("a snapshot took the state machine back from entry %d to %d", before, now)
	}
}

// logLaterMembers logs if the log has a configuration after the snapshot that has just been installed. The library
// then goes back to the configuration of the snapshot.
func (m *machine) logLaterMembers() {
	logs := m.logs.Load()
	if logs == nil {
		return
	}
	var entry raft.Log
	for index := m.Applied() + 1; (*logs).GetLog(index, &entry) == nil; index++ {
		if entry.Type == raft.LogConfiguration {
			log.Printf("a snapshot is older than the configuration of entry %d", index)
			return
		}
	}
}

// isNew reports whether the node has neither an entry nor a command from a snapshot.
func (s *server) isNew() bool {
	last, err := s.logs.LastIndex()
	return err == nil && last == 0 && s.state.Applied() == 0
}
