// Package store is shared by the nodes on Raft libraries: a small key-value store, which is their state
// machine, and its HTTP interface ([Handler]). All libraries are tested in the same way, so a difference
// between two nodes is a difference between the libraries. The package is a module of its own that needs only
// the standard library, because each node is a module too.
package store

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"sync"
)

// Command is an entry of the log, as JSON.
type Command struct {
	Op       string `json:"op"` // get, put, cas
	Key      string `json:"key"`
	Value    string `json:"value,omitempty"`
	Expected string `json:"expected,omitempty"`
}

// Result is the answer to a command.
type Result struct {
	Found bool   `json:"found"` // the key has a value
	Done  bool   `json:"done"`  // the command changed it
	Value string `json:"value"`
	Index uint64 `json:"index"` // of the log entry that wrote the value
}

type entry struct {
	Value string `json:"value"`
	Index uint64 `json:"index"`
}

// Store is the state machine. It can be used concurrently.
type Store struct {
	// SnapshotBytes is the least size of a snapshot, which is padded with zeros. It must not change.
	SnapshotBytes int

	mu      sync.Mutex
	keys    map[string]entry
	applied uint64 // index of the last command
	log     digest // of all commands up to it, with their indices
}

type digest [sha256.Size]byte

// String returns enough of the digest to tell two apart.
func (d digest) String() string { return fmt.Sprintf("%x", d[:8]) }

// State is what nodes that have applied the same number of entries must agree on. Content forgets a wrong entry when
// its key is written again, Log does not.
type State struct {
	Applied uint64 `json:"applied"` // index of the last command
	Content string `json:"content"`
	Log     string `json:"log"`
}

// New returns an empty store.
func New() *Store { return &Store{keys: make(map[string]entry)} }

// Apply executes the command of a log entry. An entry that is not a command, or that is out of order, is a
// bug of the node or of its library and makes the state useless, so Apply panics.
func (s *Store) Apply(index uint64, command []byte) Result {
	var c Command
	if err := json.Unmarshal(command, &c); err != nil {
		panic(fmt.Sprintf("entry %d is not a command: %v", index, err))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if index <= s.applied {
		panic(fmt.Sprintf("entry %d was applied after entry %d", index, s.applied))
	}
	s.applied = index
	s.log = sha256.Sum256(fmt.Appendf(nil, "%x %d %s", s.log[:], index, command))
	old, found := s.keys[c.Key]
	if c.Op == "put" || c.Op == "cas" && found && old.Value == c.Expected {
		s.keys[c.Key] = entry{c.Value, index}
		return Result{Found: true, Done: true, Value: c.Value, Index: index}
	}
	return Result{Found: found, Value: old.Value, Index: old.Index}
}

// Get reads a key from the local state.
func (s *Store) Get(key string) Result {
	s.mu.Lock()
	defer s.mu.Unlock()
	old, found := s.keys[key]
	return Result{Found: found, Value: old.Value, Index: old.Index}
}

// Applied returns the index of the last command.
func (s *Store) Applied() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.applied
}

// State returns digests of the content and of the applied commands.
func (s *Store) State() State {
	s.mu.Lock()
	defer s.mu.Unlock()
	sum := sha256.New()
	for _, key := range slices.Sorted(maps.Keys(s.keys)) {
		_, _ = fmt.Fprintf(sum, "%q %q %d\n", key, s.keys[key].Value, s.keys[key].Index) // a hash never returns an error
	}
	return State{Applied: s.applied, Content: digest(sum.Sum(nil)).String(), Log: s.log.String()}
}

type snapshot struct {
	Applied uint64           `json:"applied"`
	Keys    map[string]entry `json:"keys"`
	Log     []byte           `json:"log"`
}

// Snapshot returns the whole content.
func (s *Store) Snapshot() ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	data, err := json.Marshal(snapshot{s.applied, s.keys, s.log[:]})
	return append(data, make([]byte, max(0, s.SnapshotBytes-len(data)))...), err
}

// Restore replaces the whole content by a snapshot.
func (s *Store) Restore(data []byte) error {
	if len(data) < s.SnapshotBytes {
		return fmt.Errorf("restore a snapshot: it has only %d of %d bytes", len(data), s.SnapshotBytes)
	}
	data, _, _ = bytes.Cut(data, []byte{0}) // JSON has no zero
	from := snapshot{Keys: make(map[string]entry)}
	if err := json.Unmarshal(data, &from); err != nil {
		return fmt.Errorf("restore a snapshot: %w", err)
	}
	if len(from.Log) != len(s.log) {
		return fmt.Errorf("restore a snapshot: the digest of its log has %d bytes", len(from.Log))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keys, s.applied, s.log = from.Keys, from.Applied, digest(from.Log)
	return nil
}
