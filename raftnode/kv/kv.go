// Package kv is the replicated state machine: an ordered key-value store, locks with fencing
// tokens, and client sessions that make a retried command take effect once.
//
// A node calls Apply with each committed entry, in order, and Get, Range and Lock for reads outside
// the log. View returns a snapshot of the current state that another goroutine can write with
// WriteTo, and Restore reads it.
//
// The store is deterministic: the same commands at the same indexes give the same state, results,
// snapshots and digests on every node. They do not depend on time, randomness or map order.
// Therefore a lock has no timeout, because the log has no clock: the lock of a client that is gone
// is held until another client steals it, and fencing tokens then reject late writes of the old
// holder.
package kv

import (
	"fmt"
	"hash/crc64"
	"strings"

	"github.com/tidwall/btree"
)

// Limits for sessions. Beyond either, the store drops the least recently used session, counted in
// log entries. If that client retries its last request after as many other clients, the request
// takes effect again.
const (
	MaxSessions      = 1 << 17
	MaxSessionsBytes = 64 << 20 // of the stored results of all sessions
)

// Store is the state machine. It is not safe for concurrent use.
type Store struct {
	state
	changes          changes
	maxSessions      int
	maxSessionsBytes int
	changed          bool   // the current command changed something
	scratch          []byte // the encoded result
}

// state is the content of a snapshot. Copying it with its trees is O(1): the copies share nodes
// until one of them is modified.
type state struct {
	keys     *btree.Map[string, record]
	locks    *btree.Map[string, Lock]
	sessions *btree.Map[string, *session]
	recent   *btree.Map[uint64, *session] // by the index of the last entry of the session
	applied  uint64
	digest   uint64
	// revision is the number of commands that changed a key or a lock. A token is the revision of
	// the command that granted it: tokens are never reused, although the store keeps no record of
	// released locks.
	revision     uint64
	sessionBytes int
}

// record is the value of a key, and etcd's three numbers.
type record struct {
	value    string
	created  uint64
	modified uint64
	version  uint64
}

// New returns an empty store.
func New() *Store { return newStore(MaxSessions, MaxSessionsBytes) }

func newStore(maxSessions, maxSessionsBytes int) *Store {
	return &Store{
		keys:             new(btree.Map[string, record]),
		locks:            new(btree.Map[string, Lock]),
		sessions:         new(btree.Map[string, *session]),
		recent:           new(btree.Map[uint64, *session]),
		maxSessions:      maxSessions,
		maxSessionsBytes: maxSessionsBytes,
	}
}

// Applied returns the index of the last entry applied.
func (s *Store) Applied() uint64 { return s.applied }

// LimitSessions lowers the number of sessions that the store keeps. All stores of a cluster need
// the same limit, or they diverge. A snapshot does not contain it.
func (s *Store) LimitSessions(limit int) { s.maxSessions = min(s.maxSessions, limit) }

// Revision returns the number of commands that changed something.
func (s *Store) Revision() uint64 { return s.revision }

// Digest returns a hash of all applied commands and their results. Two stores with the same Applied
// have the same digest unless one of them diverged.
func (s *Store) Digest() uint64 { return s.digest }

// Get reads a key. present is false if the key does not exist.
func (s *Store) Get(key string) (entry Entry, present bool) {
	r, present := s.keys.Get(key)
	if !present {
		return Entry{}, false
	}
	return r.entry(key), true
}

// Range returns the entries of the keys from from up to, not including, to, in order; an empty to
// is the end of all keys. It returns at most limit entries, or MaxRange if limit is 0 or larger,
// and about MaxRangeBytes. more reports whether entries were left out.
func (s *Store) Range(from, to string, limit int) (entries []Entry, more bool) {
	budget := MaxRangeBytes
	return s.scan(from, to, limit, &budget)
}

// Lock returns the owner of a lock.
func (s *Store) Lock(name string) (lock Lock, held bool) { return s.locks.Get(name) }

// Apply applies the command of the entry at index, which must follow the last one. Entries without
// a command, such as a new leader's first entry or a configuration change, are applied with nil
// data and change nothing. The store does not alias data.
func (s *Store) Apply(index uint64, data []byte) Result {
	if index != s.applied+1 {
		panic(fmt.Sprintf("kv: apply entry %d after %d", index, s.applied))
	}
	s.applied = index
	var result Result
	var fingerprint uint64
	var command Command
	switch {
	case len(data) == 0:
		result = Result{Revision: s.revision}
		s.scratch = result.append(s.scratch[:0])
	case command.decode(string(data)) != nil:
		fingerprint = crc64.Checksum(data, crcTable)
		result = Result{Status: Malformed, Revision: s.revision}
		s.scratch = result.append(s.scratch[:0])
	default:
		fingerprint = crc64.Checksum(data, crcTable)
		result = s.once(&command, fingerprint)
	}
	s.extend(fingerprint)
	if cap(s.scratch) > maxIdleScratch {
		s.scratch = nil
	}
	return result
}

// maxIdleScratch is the maximum capacity of the buffer that is kept for the next result.
const maxIdleScratch = 64 << 10

var crcTable = crc64.MakeTable(crc64.ECMA)

// extend adds the index, the checksum of the command, and its result, which is in scratch, to the
// digest.
func (s *Store) extend(fingerprint uint64) {
	h := mix(s.digest, s.applied)
	h = mix(h, fingerprint)
	s.digest = mix(h, crc64.Checksum(s.scratch, crcTable))
}

// mix makes the digest depend on the order of its input. Each step is a bijection in either
// argument, so that a single difference is never lost.
func mix(h, n uint64) uint64 {
	const prime = 0x9e3779b97f4a7c15 // 2^64 divided by the golden ratio: spreads small numbers
	h = (h ^ n) * prime
	return h ^ h>>29
}

// session has the last command of a client, which has at most one command in flight. Sessions are
// replaced, never modified, because views share them.
type session struct {
	id          string
	used        uint64 // index of the last entry of the session
	sequence    uint64
	fingerprint uint64 // of the command
	result      string // encoded
}

// once applies a command unless its session has already applied it. It leaves the encoded result in
// scratch.
func (s *Store) once(c *Command, fingerprint uint64) Result {
	if c.Session == "" {
		result := s.do(c)
		s.scratch = result.append(s.scratch[:0])
		return result
	}
	last, known := s.sessions.Get(c.Session)
	if known && c.Sequence <= last.sequence {
		return s.repeated(c, fingerprint, last)
	}
	result := s.do(c)
	s.scratch = result.append(s.scratch[:0])
	fresh := &session{used: s.applied, sequence: c.Sequence, fingerprint: fingerprint, result: string(s.scratch)}
	if known {
		fresh.id = last.id
	} else {
		fresh.id = strings.Clone(c.Session) // a copy, so that the session does not keep the whole command in memory
	}
	s.remember(last, fresh)
	s.dropSessions()
	return result
}

// repeated returns the result of a command whose sequence is not new.
func (s *Store) repeated(c *Command, fingerprint uint64, last *session) Result {
	touched := *last
	touched.used = s.applied
	s.remember(last, &touched)
	result := Result{Revision: s.revision}
	switch {
	case c.Sequence < last.sequence:
		result.Status = Superseded
	case fingerprint != last.fingerprint:
		result.Status = Reused
	default:
		var err error
		if result, err = decodeResult(last.result); err != nil {
			// The result was encoded by append, or verified by Restore.
			panic(fmt.Sprintf("kv: session %q: %v", last.id, err))
		}
	}
	s.scratch = result.append(s.scratch[:0])
	return result
}

// remember replaces the session last, which is nil for a new one, by fresh.
func (s *state) remember(last, fresh *session) {
	if last != nil {
		s.recent.Delete(last.used)
		s.sessionBytes -= len(last.result)
	}
	s.sessions.Set(fresh.id, fresh)
	s.recent.Set(fresh.used, fresh)
	s.sessionBytes += len(fresh.result)
}

// dropSessions drops the least recently used sessions while there are too many. It always keeps the
// current one, and a single result is far smaller than the limit for all.
func (s *Store) dropSessions() {
	for s.sessions.Len() > s.maxSessions || s.sessionBytes > s.maxSessionsBytes && s.sessions.Len() > 1 {
		_, oldest, _ := s.recent.PopMin()
		s.sessions.Delete(oldest.id)
		s.sessionBytes -= len(oldest.result)
	}
}
