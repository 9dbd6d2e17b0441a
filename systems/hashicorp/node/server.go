package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/capsize-raft/capsize/systems/library/store"

	"github.com/hashicorp/raft"
)

const (
	applyLimit   = time.Second     // for an entry to enter the leader's queue
	forwardLimit = 3 * time.Second // for the leader to answer a forwarded request
)

// server answers clients.
type server struct {
	raft      *raft.Raft
	state     *machine
	snapshots raft.SnapshotStore
	listen    store.Links // addresses in the configuration of the members
	forwards  store.Links // addresses for forwarded requests
	http      *http.Client
	habits    *habits
	// barrier is the last one that has succeeded, or nil.
	barrier atomic.Pointer[position]
}

// leader answers forwarded requests, which are not forwarded again.
type leader struct{ *server }

// Do executes a command on the leader, or forwards it there. Whether this node leads is for the library to decide: to
// ask for its state first would hide what the library does with a command that arrives as the state changes.
func (s *server) Do(ctx context.Context, c store.Command, encoded []byte) (store.Result, error) {
	result, err := s.execute(c, encoded)
	if errors.Is(err, raft.ErrNotLeader) {
		return s.forward(ctx, encoded)
	}
	return result, refusalOf(err)
}

// Do executes a command, and does not forward it.
func (l leader) Do(_ context.Context, c store.Command, encoded []byte) (store.Result, error) {
	result, err := l.execute(c, encoded)
	return result, refusalOf(err)
}

// execute executes a command if this node leads.
func (s *server) execute(c store.Command, encoded []byte) (store.Result, error) {
	switch {
	case s.awaitsBackup():
		return store.Result{}, s.refusalWithoutBackup()
	case c.Op == "get" && s.habits.reads != "log":
		return s.read(c.Key)
	}
	return s.apply(encoded)
}

// refusalWithoutBackup returns the error of a node whose state machine lacks the backup.
func (s *server) refusalWithoutBackup() error {
	if s.raft.State() != raft.Leader {
		return raft.ErrNotLeader
	}
	return store.NotDone("the backup is not restored yet")
}

// apply appends a command to the log, and returns its result once the command is committed.
func (s *server) apply(encoded []byte) (store.Result, error) {
	future := s.raft.Apply(encoded, applyLimit)
	if err := future.Error(); err != nil {
		return store.Result{}, err
	}
	result, ok := future.Response().(store.Result)
	if !ok {
		return store.Result{}, errors.New("the state machine returned no result")
	}
	return result, nil
}

// forward sends a command to the leader, once.
func (s *server) forward(ctx context.Context, encoded []byte) (result store.Result, err error) {
	address, err := s.forwards.To(s.leader())
	if err != nil {
		return result, store.NotDone("no leader is known")
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+address+"/do", bytes.NewReader(encoded))
	if err != nil {
		return result, store.NotDone(err.Error())
	}
	response, err := s.http.Do(request)
	if err != nil {
		if strings.Contains(err.Error(), "connection refused") {
			return result, store.NotDone("the leader does not answer: " + err.Error())
		}
		return result, fmt.Errorf("the leader does not answer: %w", err)
	}
	defer func() { _ = response.Body.Close() }() // read to its end
	refusal := new(store.Refusal)
	answer := any(&result)
	if response.StatusCode != http.StatusOK {
		answer, err = refusal, refusal
	}
	if err := json.NewDecoder(response.Body).Decode(answer); err != nil {
		return result, fmt.Errorf("the leader's answer broke off: %w", err)
	}
	return result, err
}

// Status returns what the library reports.
func (s *server) Status() store.Status {
	stats := s.raft.Stats() // releases before v1.7 report the term only here
	number := func(name string) uint64 {
		n, _ := strconv.ParseUint(stats[name], 10, 64) // it is one
		return n
	}
	status := store.Status{
		Leads: s.raft.State() == raft.Leader, Term: number("term"),
		Last: number("last_log_index"), Commit: number("commit_index"), Snapshot: number("last_snapshot_index"),
	}
	if leader := s.leader(); leader != 0 {
		status.Leader = string(idOf(leader))
	}
	return status
}

// leader returns the member that leads, as far as this node knows, or 0. Releases before v1.3.7 return only its
// address.
func (s *server) leader() uint64 {
	if r, ok := any(s.raft).(interface {
		LeaderWithID() (raft.ServerAddress, raft.ServerID)
	}); ok {
		_, id := r.LeaderWithID()
		return numberOf(id)
	}
	leader := s.raft.Leader()
	for member, address := range s.listen {
		if address == string(leader) {
			return member
		}
	}
	return 0
}
