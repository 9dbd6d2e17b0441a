package ranges

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/workloads/rolling"
)

// story is a history of one space on one node, with an event every half second.
type story struct{ events []histories.Event }

func (s *story) add(e histories.Event) histories.Event {
	e.Index = len(s.events)
	e.Time = time.Duration(e.Index) * time.Second / 2
	s.events = append(s.events, e)
	return e
}

func (s *story) write(f string, value histories.Value, revision int64, err error) *story {
	invoke := s.add(histories.Event{Process: 10 + len(s.events), F: f, Key: "s", Node: "n1", Value: value})
	s.add(histories.Completion(invoke, histories.Reply{Revision: revision}, err))
	return s
}

// put writes its revision to item 1.
func (s *story) put(revision int64) *story {
	return s.write(Put, histories.Ints(1, revision), revision, nil)
}

func (s *story) remove(revision int64, err error) *story {
	return s.write(Delete, histories.Int(2), revision, err)
}

func (s *story) watch(final bool, after, upTo int64, changes ...histories.Micro) *story {
	invoke := s.add(histories.Event{F: Watch, Key: "s", Node: "n1", Value: histories.Int(after), Final: final})
	s.add(histories.Completion(invoke, histories.Reply{Value: histories.Micros(changes...), Revision: upTo}, nil))
	return s
}

func (s *story) silence(final bool, seconds int) *story {
	for range seconds {
		s.watch(final, 1, 1)
	}
	return s
}

func (s *story) fault(name string, phases ...histories.Phase) *story {
	for _, phase := range phases {
		fault := &histories.Fault{ID: 1, Name: name, Phase: phase}
		s.add(histories.Event{Process: histories.Nemesis, Type: histories.Info, F: name, Fault: fault})
	}
	return s
}

func set(revision int64) histories.Micro {
	return histories.Micro{F: Put, Key: "1", Value: histories.Int(revision), Revision: revision}
}

func gone(key string, revision int64) histories.Micro {
	return histories.Micro{F: Delete, Key: key, Revision: revision}
}

func TestAWatchMustDeliverEverythingAndNothingElse(t *testing.T) {
	const final, running = true, false
	begun := func() *story { return new(story).put(1).watch(running, 0, 1, set(1)) }
	after := func(fault string) *story { return begun().fault(fault, histories.Inject, histories.Healed) }
	timeout := errors.New("timeout")
	for name, c := range map[string]struct {
		*story
		want string // the verdict, and the kind of a violation
	}{
		"a final watch that is late":        {after("kill").put(2).silence(final, 9).watch(final, 1, 2, set(2)), "valid"},
		"a final watch that stays silent":   {after("kill").put(2).silence(final, 9), "invalid stalled watch"},
		"a final watch that is cut short":   {after("kill").put(2).silence(final, 2), "unknown"},
		"silence during a fault":            {begun().fault("kill", histories.Inject).put(2).silence(final, 9), "unknown"},
		"silence of a node that is down":    {begun().put(2).fault("partition", histories.Healed).silence(running, 30), "valid"},
		"silence without a write":           {begun().silence(running, 30), "valid"},
		"a stream that a partition stops":   {after("partition").put(2).silence(running, 30), "invalid stalled watch"},
		"a stream that a kill may have cut": {after("kill").put(2).silence(running, 30), "valid"},

		"a deletion":                   {begun().remove(2, nil).watch(running, 1, 2, gone("2", 2)), "valid"},
		"one without a revision":       {begun().remove(0, nil).watch(running, 1, 2, gone("2", 2)), "valid"},
		"one that nobody asked for":    {begun().watch(running, 1, 2, gone("2", 2)), "invalid unexpected change"},
		"one that is asked for later":  {begun().watch(running, 1, 2, gone("2", 2)).remove(0, nil), "invalid unexpected change"},
		"one that has failed":          {begun().remove(0, histories.ErrNotSent).watch(running, 1, 2, gone("2", 2)), "invalid unexpected change"},
		"one long after its timeout":   {begun().remove(0, timeout).put(2).watch(running, 1, 3, set(2), gone("2", 3)), "valid"},
		"one long after its answer":    {begun().remove(0, nil).put(2).watch(running, 1, 3, set(2), gone("2", 3)), "invalid unexpected change"},
		"two for one request":          {begun().remove(0, timeout).watch(running, 1, 3, gone("2", 2), gone("2", 3)), "invalid unexpected change"},
		"two in the opposite order":    {begun().remove(0, timeout).remove(0, nil).put(3).watch(running, 1, 4, gone("2", 2), set(3), gone("2", 4)), "valid"},
		"one beside a deleted range":   {begun().write(DeleteRange, histories.Ints(0, 2), 2, nil).watch(running, 1, 2, gone("2", 2)), "invalid unexpected change"},
		"a key outside of the space":   {begun().watch(running, 1, 2, gone("t/2", 2)), "invalid change of another key"},
		"keys that are never readable": {new(story).put(1).watch(running, 0, 1, gone("cy8x", 1)), "unknown"},
	} {
		run := &checkers.Run{History: c.events, Faults: histories.FaultEffects{"partition": {Links: true}}}
		r := (&watchChecker{within: defaultWithin}).Check(t.Context(), run)
		got := string(r.Verdict)
		if r.Verdict == checkers.Invalid {
			got += " " + checkers.Find[*checkers.FindingsEvidence](r).Violations[0].Kind
		}
		if got != c.want || r.Timed != strings.Contains(got, "stalled") {
			t.Errorf("%s: %s (timed: %t), want %s: %s", name, got, r.Timed, c.want, r.Summary)
		}
	}
}

func TestTheFinalWatchLeadsFromTheSlowestWatcherToTheLastWrite(t *testing.T) {
	w, err := NewWatch(rolling.Limits{Keys: 1}, nil)
	if err != nil {
		t.Fatal(err)
	}
	for position, want := range map[int64]int64{3: 3, 9: 8} {
		g := w.NewGenerator(1, 2)
		watchOnce(g, 0, position)
		for range 20 {
			watchOnce(g, 1, 9) // a writer
		}
		ops := g.Final()
		if last := ops[len(ops)-1]; last.F != Watch || !last.Value.Equal(histories.Int(want)) || last.Until != 9 {
			t.Errorf("with a watcher at %d: %+v", position, last)
		}
	}
}
