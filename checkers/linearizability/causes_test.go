package linearizability

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// defect is what is wrong with a simulated store.
type defect string

const (
	lags     defect = "followers answer reads, and lag behind"
	loses    defect = "an acknowledged write is lost"
	repeated defect = "a write takes effect twice"
	diverges defect = "a replica misses a write"
	hurries  defect = "writes are acknowledged before they take effect"
)

// store is a register on three replicas, of which the first leads. Each applies a log of writes, whose positions are its
// revisions.
type store struct {
	random    *rand.Rand
	defect    defect
	revisions bool // answers come with revisions
	log       []int64
	applied   [3]int
	missing   [3]int // the position that a replica never applies, from 1
	late      bool   // the last write has not taken effect yet
	done      bool   // the defect has shown, of those that show once
}

func (s *store) write(value int64) {
	s.log = append(s.log, value)
	s.applied[0], s.late = len(s.log), s.defect == hurries
	switch {
	case s.done || len(s.log) < 2 || s.random.IntN(3) > 0:
	case s.defect == repeated: // an older write than the last one arrives again
		s.done, s.log = true, append(s.log, s.log[s.random.IntN(len(s.log)-1)])
	case s.defect == diverges:
		s.done, s.missing[s.random.IntN(3)] = true, len(s.log)
	}
	for i := range s.applied {
		if s.defect != lags || i == 0 {
			s.applied[i] = len(s.log)
		}
	}
}

// crash loses the last write, once it was acknowledged.
func (s *store) crash() {
	if s.defect == loses && !s.done && len(s.log) > 1 && s.random.IntN(3) == 0 {
		s.done, s.log = true, s.log[:len(s.log)-1]
		s.applied = [3]int{len(s.log), len(s.log), len(s.log)}
	}
}

func (s *store) read(replica int) (histories.Value, int64) {
	if s.applied[replica] < len(s.log) && s.random.IntN(3) == 0 {
		s.applied[replica]++
	}
	s.late = s.late && s.random.IntN(3) > 0
	at := s.applied[replica]
	if at > 0 && (at == s.missing[replica] || s.late) {
		at--
	}
	if at == 0 {
		return histories.Nil, 0
	}
	return histories.Int(s.log[at-1]), int64(at)
}

// use lets clients write and read, some at the same time, and then read from each replica before and after a wait.
func (s *store) use(steps int) []histories.Event {
	var l log
	process := 0
	call := func(e histories.Event) func(histories.Value, int64) {
		process++
		e.Process, e.Key = process, "k"
		l.add(e)
		return func(value histories.Value, revision int64) {
			e.Type, e.Value = histories.OK, value
			if s.revisions {
				e.Revision = revision
			}
			l.add(e)
		}
	}
	read := func(replica int, final bool) func() {
		end := call(histories.Event{F: "read", Node: fmt.Sprintf("n%d", replica+1), Final: final})
		return func() { end(s.read(replica)) }
	}
	for value := int64(1); steps > 0; steps-- {
		if s.random.IntN(3) > 0 {
			end := read(s.random.IntN(3), false)
			if s.random.IntN(3) == 0 {
				read(s.random.IntN(3), false)()
			}
			end()
			continue
		}
		end := call(histories.Event{F: "write", Node: fmt.Sprintf("n%d", 1+s.random.IntN(3)), Value: histories.Int(value)})
		s.write(value)
		revision := int64(len(s.log))
		if s.log[revision-1] != value {
			revision-- // it was replaced at once
		}
		end(histories.Int(value), revision)
		s.crash()
		value++
	}
	s.late = false
	for range 2 {
		for _, replica := range s.random.Perm(3) {
			read(replica, true)()
		}
		l.waited += consistency.Convergence
		s.applied = [3]int{len(s.log), len(s.log), len(s.log)}
	}
	return l.events
}

// The cause that is announced must be the one that was there, or leave it open.
func TestOnlyTheActualCauseIsReported(t *testing.T) {
	testenv.Slow(t)
	words := []struct{ cause, sign string }{ // the first that fits counts
		{"lost or twice", ", unless the write of"},
		{"twice", "took effect twice"},
		{"differ", "a replica has diverged"},
		{"stale", "a stale read"},
		{"lost", "lost"},
		{"", ""},
	}
	allowed := map[defect]string{lags: "stale", loses: "lost, lost or twice", repeated: "twice, lost or twice", diverges: "stale, differ", hurries: "stale"}
	announced := make(map[string]int)
	for seed := range uint64(4000 / share) {
		random := rand.New(rand.NewPCG(seed, 31))
		s := &store{random: random, defect: []defect{lags, loses, repeated, diverges, hurries}[seed%5], revisions: seed%10 > 4}
		events := s.use(3 + random.IntN(20))
		result := judged(t, ofRegisters(), events)
		if result.Verdict != checkers.Invalid {
			continue
		}
		v := checkers.Find[*checkers.LinearizabilityEvidence](result).Violations[0]
		for _, w := range words {
			if !strings.Contains(v.Explanation, w.sign) {
				continue
			}
			announced[fmt.Sprintf("%s: %q", s.defect, w.cause)]++
			if w.cause != "" && !strings.Contains(", "+allowed[s.defect]+",", ", "+w.cause+",") {
				t.Fatalf("seed %d: %s, but it says %s: %s\n%s", seed, s.defect, w.cause, v.Explanation, dump(histories.Operations(events)))
			}
			break
		}
	}
	t.Log(announced)
	for d, causes := range allowed {
		named := 0
		for cause := range strings.SplitSeq(causes, ", ") {
			named += announced[fmt.Sprintf("%s: %q", d, cause)]
		}
		if named < 30/share {
			t.Errorf("%s: its cause was announced %d times", d, named)
		}
	}
}
