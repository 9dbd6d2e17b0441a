package store

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Habits are the ways in which production programs differ in their use of any Raft library. A node has a flag for each.
type Habits struct {
	PreVote        string // true, false or mixed
	UnevenTimeouts bool
	GracefulStop   bool
	StateBytes     int
	Stalls         Stalls
}

// Flags defines the flags of the habits.
func (h *Habits) Flags() {
	ChoiceFlag(&h.PreVote, "pre-vote", "whether nodes ask for pre-votes; mixed: those with odd numbers do",
		"true", "false", "mixed")
	flag.BoolVar(&h.UnevenTimeouts, "uneven-timeouts", false, "give some nodes a longer election timeout")
	flag.BoolVar(&h.GracefulStop, "graceful-stop", false, "at SIGTERM, transfer the leadership and finish the requests")
	flag.IntVar(&h.StateBytes, "state-bytes", 0, "least size of a snapshot")
	flag.DurationVar(&h.Stalls.Longest, "backlog", 0, "longest time for which the state machine stalls")
}

// ChoiceFlag defines a flag that accepts only some values. The first is the default.
func ChoiceFlag(value *string, name, meaning string, values ...string) {
	*value = values[0]
	flag.Func(name, meaning, func(given string) error {
		if !slices.Contains(values, given) {
			return fmt.Errorf("want one of %s", strings.Join(values, ", "))
		}
		*value = given
		return nil
	})
}

// HasPreVote reports whether a member asks for pre-votes.
func (h *Habits) HasPreVote(id uint64) bool {
	return h.PreVote != "false" && (h.PreVote != "mixed" || NumberOf(id)%2 == 1)
}

// ElectionTicks returns the election timeout of a member, in tenths of the shortest one.
//
// Timeouts differ only if all nodes ask for pre-votes. Otherwise a node with an old log and a short timeout can raise
// the term again and again, and each time restart the timers of the nodes that could win. Raft does not prevent that.
func (h *Habits) ElectionTicks(id uint64) int {
	const shortest, step, kinds = 10, 6, 3
	if !h.UnevenTimeouts || h.PreVote != "true" {
		return shortest
	}
	return shortest + step*int((NumberOf(id)-1)%kinds)
}

// SnapshotPause returns the least time between two automatic snapshots, which is two seconds for each megabyte.
func (h *Habits) SnapshotPause() time.Duration {
	return time.Duration(h.StateBytes) * 2 * time.Microsecond
}

// StopLimit is the time for each step of a graceful stop. The nemesis waits five seconds for all of them.
const StopLimit = time.Second

// Stalls decides when a state machine stalls, as one does whose database is being compacted. Committed entries wait
// meanwhile. It can be used concurrently.
type Stalls struct {
	Longest time.Duration // 0: it never stalls
	Leads   atomic.Bool   // a node may set it while it leads

	mu   sync.Mutex
	next time.Time
}

// Next returns how long the state machine stalls before its next entry. That is 0 for most entries, because it works
// for at least as long as it has stalled.
func (s *Stalls) Next() time.Duration {
	if s.Longest <= 0 {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	if now.Before(s.next) {
		return 0
	}
	stall := rand.N(s.Longest)
	s.next = now.Add(2 * stall)
	return stall
}

// OnLeader returns the longest stall of a leader. It is short, because a cluster that serves nobody has no backlog.
func (s *Stalls) OnLeader() time.Duration { return max(s.Longest/10, time.Millisecond) }

// Wait blocks for the next stall.
func (s *Stalls) Wait() {
	slice := s.OnLeader()
	for left := s.Next(); left > 0; left -= slice {
		time.Sleep(min(left, slice))
		if s.Leads.Load() {
			return
		}
	}
}
