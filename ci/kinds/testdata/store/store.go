// Package store is a key-value store of one node in memory, with a bug on purpose.
package store

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"strconv"
	"strings"
	"sync"
)

// The bugs of a store.
const (
	ForgetsIdleGroup = "forgets-idle-group"
	EndsReadOnly     = "ends-read-only"
	VotesTwice       = "votes-twice"
	LeaksSecret      = "leaks-secret"
)

// Groups is the number of Raft groups that the store claims to have.
const Groups = 3

// lateWrite is the number of the write at which a bug begins. It depends on no clock, so a slow machine has it too.
const lateWrite = 30

// GroupOf is what a system file calls "group-by: hash".
func GroupOf(key string) string { return strconv.Itoa(int(crc32.ChecksumIEEE([]byte(key)) % Groups)) }

// Store is safe for concurrent use.
type Store struct {
	bug string
	log io.Writer

	mu      sync.Mutex
	values  map[string]int64
	writes  int
	inGroup map[string]int // the number of writes to each group
}

// Open starts a store. restarted is true if it has run on its node before.
func Open(bug string, restarted bool, secret string, log io.Writer) (*Store, error) {
	if bug == LeaksSecret && restarted {
		return nil, fmt.Errorf("the login with %s was refused", secret)
	}
	fmt.Fprintln(log, "group 0, term 1: voted for n1")
	return &Store{bug: bug, log: log, values: make(map[string]int64), inGroup: make(map[string]int)}, nil
}

// Get returns the value of a key, and whether it has one.
func (s *Store) Get(key string) (value int64, found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	value, found = s.values[key]
	return value, found
}

// Put writes a value. After an error the write has had no effect.
func (s *Store) Put(key string, value int64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writes++
	switch {
	case s.bug == EndsReadOnly && s.writes >= lateWrite:
		return errors.New("read-only")
	case s.bug == ForgetsIdleGroup && s.writes == lateWrite:
		s.forgetIdleGroups()
	case s.bug == VotesTwice && s.writes == lateWrite:
		s.voteTwice()
	}
	s.values[key] = value
	s.inGroup[GroupOf(key)]++
	return nil
}

// forgetIdleGroups drops the groups that have had only the writes from before the clients began.
func (s *Store) forgetIdleGroups() {
	for key := range s.values {
		if strings.HasPrefix(key, "capsize-") && s.inGroup[GroupOf(key)] <= 2 {
			delete(s.values, key)
		}
	}
}

// voteTwice logs a second vote in the middle of much output, so that neither the head nor the tail of the log has it.
func (s *Store) voteTwice() {
	mebibyte := strings.Repeat(strings.Repeat("x", 1023)+"\n", 1024)
	for i := range 40 {
		if i == 36 {
			fmt.Fprintln(s.log, "group 0, term 1: voted for n2")
		}
		fmt.Fprint(s.log, mebibyte)
	}
}
