package application

import (
	"context"
	"encoding/json"
	"errors"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/workloads"
)

// service is a cluster whose nodes all answer reads. A step of its rounds only counts a restart.
type service struct {
	now       time.Duration
	items     map[string]item
	changes   int
	restarts  int
	restarted time.Duration
	events    []histories.Event
	// edit changes an answer. It returns false if the read finds nothing.
	edit func(s *service, node string, i item, answer map[string]any) bool
}

type item struct {
	value    int64
	written  time.Duration
	restarts int // before it was written
}

func (*service) Present() []string    { return []string{"n1", "n2", "n3"} }
func (s *service) Now() time.Duration { return s.now }

func (*service) HasLoadedSnapshot(string, time.Duration) bool { return false }

func (s *service) Sleep(_ context.Context, d time.Duration) bool {
	s.now += d
	return true
}

func (s *service) Record(e histories.Event) {
	e.Process = histories.Observer
	e.Time = s.now
	s.events = append(s.events, e)
}

func (s *service) SetAside(excuse grounds.Excuse, subject, _ string) {
	s.Record(histories.Event{Error: subject + ", by " + string(excuse.Ground())})
}

func (s *service) Send(_ context.Context, node, name, key string, value int64) (declared.Answer, error) {
	s.now += time.Millisecond
	i, exists := s.items[key]
	answer := map[string]any{"value": i.value}
	if name != "get" {
		s.changes++
	}
	switch {
	case name == "put":
		s.items[key] = item{value, s.now, s.restarts}
	case name == "remove":
		delete(s.items, key)
	case exists && s.edit(s, node, i, answer):
		data, err := json.Marshal(answer)
		return declared.Answer{Found: true, Data: data}, err
	case key == keyName(0):
		return declared.Answer{}, errors.New("500 no such key")
	}
	return declared.Answer{}, nil
}

var serviceRequests = []declared.Request{
	{Name: "put"}, {Name: "remove"}, {Name: "get", IsRead: true, UsesKey: true, Ignore: []string{"term"}},
}

func (s *service) judge(ctx context.Context) checkers.Result {
	w := New(serviceRequests, 2)
	c := w.NewComparison(s, 10*time.Second, rand.New(rand.NewPCG(1, 1)))
	isWell := c.Repeat(ctx, func(ctx context.Context) bool {
		if !c.Change(ctx) || !c.Record(ctx) {
			return false
		}
		s.now += 20 * time.Second
		s.restarts++
		s.restarted = s.now
		isSame, _ := c.Compare(ctx, Step{Describe: func() string { return "after a restart" }})
		return isSame
	})
	if isWell {
		c.Conclude()
	}
	run := &checkers.Run{History: s.events}
	run.Doubts = answersChecker{}.Doubts(run)
	return judging.JudgeAll(ctx, run, w.Checkers(checkers.Limits{}))[0]
}

type edit = func(*service, string, item, map[string]any) bool

// with adds a field to each answer.
func with(name string, value func(s *service, node string, i item) any) edit {
	return func(s *service, node string, i item, answer map[string]any) bool {
		answer[name] = value(s, node, i)
		return true
	}
}

// foundIf lets a read find its item only under a condition.
func foundIf(condition func(s *service, node string, i item) bool) edit {
	return func(s *service, node string, i item, _ map[string]any) bool { return condition(s, node, i) }
}

func TestAnAnswerIsAccusedOnlyIfAStepChangesIt(t *testing.T) {
	clock := with("now", func(s *service, _ string, _ item) any { return s.now / time.Second })
	forgets := with("note", func(s *service, _ string, i item) any { return i.restarts == s.restarts })
	for name, c := range map[string]struct {
		edit    edit
		verdict checkers.Verdict
		says    string
	}{
		"a clock":          {clock, checkers.Valid, "now of the read get is not compared, because it changes, by control"},
		"an ignored field": {with("term", func(s *service, _ string, _ item) any { return s.restarts }), checkers.Valid, ""},
		"the applied index": {
			with("applied_index", func(s *service, _ string, _ item) any { return s.changes + s.restarts }),
			checkers.Valid, "an index in the log",
		},
		"an item's own index": {
			with("applied_index", func(s *service, _ string, i item) any { return i.value + int64(s.restarts) }),
			checkers.Invalid, "applied_index",
		},
		"data that is only named like a term": {
			with("current_term", func(s *service, _ string, _ item) any { return s.changes + s.restarts }),
			checkers.Invalid, "current_term",
		},
		"a process ID": {
			with("pid", func(s *service, node string, _ item) any { return int(node[1]) + s.restarts }),
			checkers.Valid, "only on the node",
		},
		"the name of the leader": {
			with("leader", func(s *service, _ string, _ item) any { return s.Present()[s.restarts%3] }),
			checkers.Valid, "names a node",
		},
		"a follower that lags": {
			foundIf(func(s *service, node string, _ item) bool { return node != "n3" || s.now > s.restarted+5*time.Second }),
			checkers.Valid, "stayed the same",
		},
		"items that expire": {
			foundIf(func(s *service, _ string, i item) bool { return s.now < i.written+15*time.Second }),
			checkers.Valid, "the presence of the answer of the read get is not compared",
		},
		"a late request": {
			with("late", func(s *service, _ string, _ item) any { return s.restarts > 0 }),
			checkers.Unknown, "did not change again",
		},
		"nothing to compare": {foundIf(func(*service, string, item) bool { return false }), checkers.Unknown, "no value"},
		"a lost table": {
			foundIf(func(s *service, _ string, i item) bool { return i.restarts == s.restarts }),
			checkers.Invalid, "is missing on n1",
		},
		"a lost field beside a clock": {
			func(s *service, node string, i item, a map[string]any) bool {
				return clock(s, node, i, a) && forgets(s, node, i, a)
			},
			checkers.Invalid, "note was true on n1, and is false on n1",
		},
		"a local time in the state": {
			with("created", func(_ *service, node string, i item) any { return i.written + time.Duration(node[1]) }),
			checkers.Invalid, "on n2",
		},
	} {
		s := &service{items: make(map[string]item), edit: c.edit}
		result := s.judge(t.Context())
		text := result.Summary
		for _, e := range s.events {
			text += "\n" + e.Error
		}
		if result.Verdict != c.verdict || !strings.Contains(text, c.says) {
			t.Errorf("%s: %s, want %s and %q:\n%s", name, result.Verdict, c.verdict, c.says, text)
		}
	}
}

func TestARunWithoutAComparisonIsNotValid(t *testing.T) {
	if result := (answersChecker{hasReads: true}).Check(t.Context(), new(checkers.Run)); result.Verdict != checkers.Unknown {
		t.Errorf("%+v", result)
	}
}

func TestARequestWaitsForTheValueThatItNeeds(t *testing.T) {
	g := New([]declared.Request{{Name: "open", Keeps: []string{"id"}}, {Name: "close", Needs: []string{"id"}}}, 2).
		NewGenerator(1, 1)
	closed := make(map[string]bool)
	for range 100 {
		next, _ := g.Next(workloads.Moment{}).Op()
		op := histories.Operation{F: next.F, Key: next.Key, Input: next.Value, Type: histories.Fail}
		if op.Key == "k1" {
			op.Type = histories.OK
		}
		closed[op.Key] = closed[op.Key] || RequestOf(&op) == "close"
		g.Completed(op)
	}
	if !closed["k1"] || closed["k2"] {
		t.Errorf("closed: %v", closed)
	}
}

// overview is a cluster whose only read has no key. Its steps let each node lead, and give n3 the snapshot of n1.
type overview struct {
	service
	elections       int
	hasSentSnapshot bool
	field           func(o *overview, node string) any
}

func (o *overview) Present() []string {
	return []string{"n1", "n2", "n3", "n1", "n2"}[o.elections%3:][:3]
}

func (o *overview) Send(_ context.Context, node, name, _ string, _ int64) (declared.Answer, error) {
	if name == "put" {
		o.changes++
	}
	data, err := json.Marshal(map[string]any{"changes": o.changes, "field": o.field(o, node)})
	return declared.Answer{Found: true, Data: data}, err
}

func TestAFieldOfTheNodeIsLeftOutButDataThatDiffersOnEachNodeIsNot(t *testing.T) {
	for name, c := range map[string]struct {
		field  func(o *overview, node string) any
		isWell bool
	}{
		"an ID":  {func(_ *overview, node string) any { return 7 * int(node[1]) }, true},
		"a term": {func(o *overview, _ string) any { return o.elections }, true},
		"a role": {func(o *overview, node string) any {
			return map[bool]string{true: "Leader", false: "Follower"}[node == o.Present()[0]]
		}, true},
		"the local time of the last change": {func(o *overview, node string) any { return 1000*o.changes + int(node[1]) }, false},
		"the node that has applied the last change": {func(o *overview, node string) any {
			return "n" + strconv.Itoa(1+(o.changes%11+int(node[1]))%3)
		}, false},
		"a value that one node has lost": {func(_ *overview, node string) any { return node == "n2" }, false},
		"a random value in the snapshot": {func(o *overview, node string) any {
			if node == "n3" && o.hasSentSnapshot {
				node = "n1"
			}
			return 7 * int(node[1])
		}, false},
	} {
		o := &overview{field: c.field}
		w := New([]declared.Request{{Name: "put"}, {Name: "get", IsRead: true}}, 1)
		comparison := w.NewComparison(o, time.Second, rand.New(rand.NewPCG(1, 1)))
		isWell := comparison.Repeat(t.Context(), func(ctx context.Context) bool {
			isSame := comparison.Change(ctx) && comparison.Record(ctx)
			for step := 0; step < 4 && isSame; step++ {
				isSame, _ = comparison.Compare(ctx, Step{Describe: func() string { return "after a step" }})
				o.elections++
				o.hasSentSnapshot = o.hasSentSnapshot || step == 2
			}
			return isSame
		})
		if isWell != c.isWell {
			t.Errorf("%s: %t: %v", name, isWell, o.events)
		}
	}
}
