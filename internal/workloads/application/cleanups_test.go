package application

import (
	"context"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

func TestOnlyARemovalOfOldDataUnderANewLeaderMayBeACleanup(t *testing.T) {
	keepsSome := with("list", func(s *service, _ string, i item) any { return make([]int, 3-min(1, s.restarts-i.restarts)) })
	keepsNone := with("list", func(s *service, _ string, i item) any { return make([]int, 1-min(1, s.restarts-i.restarts)) })
	gains := with("list", func(s *service, _ string, i item) any { return make([]int, 3+s.restarts-i.restarts) })
	stated := declared.Request{Retention: declared.Retention{Count: 5}}
	for name, test := range map[string]struct {
		edit       edit
		put        declared.Request
		isElection bool
		want       string
	}{
		"some data stays":          {keepsSome, declared.Request{}, true, "under a new leader, by guess"},
		"the file has retention":   {keepsNone, stated, true, "under a new leader, by statement"},
		"nothing stays":            {keepsNone, declared.Request{}, true, "differs"},
		"the new leader has more":  {gains, stated, true, "differs"},
		"the file promises it all": {keepsSome, declared.Request{ShownBy: "get"}, true, "differs"},
		"the step is a restart":    {keepsSome, declared.Request{}, false, "differs"},
	} {
		s := &service{items: make(map[string]item), edit: test.edit}
		test.put.Name = "put"
		w := New([]declared.Request{test.put, {Name: "get", IsRead: true, UsesKey: true}}, 2)
		c := w.NewComparison(s, time.Second, rand.New(rand.NewPCG(1, 1)))
		isWell := c.Repeat(t.Context(), func(ctx context.Context) bool {
			if !c.Change(ctx) || !c.Record(ctx) {
				return false
			}
			s.restarts++
			isSame, _ := c.Compare(ctx, Step{Describe: func() string { return "later" }, IsElection: test.isElection})
			return isSame
		})
		text := lists.Join(s.events, "\n", func(e histories.Event) string { return e.Error })
		if isWell == (test.want == "differs") || !strings.Contains(text, test.want) {
			t.Errorf("%s: the result is %t, want %q in:\n%s", name, isWell, test.want, text)
		}
	}
}

// cache repeats each answer of a service for ten seconds, or for ever, until a restart empties it.
type cache struct {
	*service
	lifetime time.Duration
	entries  map[string]cached
}

type cached struct {
	answer declared.Answer
	until  time.Duration
}

func (c *cache) Send(ctx context.Context, node, name, key string, value int64) (declared.Answer, error) {
	answer, err := c.service.Send(ctx, node, name, key, value)
	if name != "get" || err != nil {
		return answer, err
	}
	if c.now >= c.entries[key].until {
		c.entries[key] = cached{answer, c.now + c.lifetime}
	}
	return c.entries[key].answer, nil
}

func TestACacheIsSetAsideOnlyIfItsEntriesExpire(t *testing.T) {
	for lifetime, want := range map[time.Duration]bool{10 * time.Second: true, time.Hour: false} {
		s := &cache{lifetime: lifetime, entries: make(map[string]cached)}
		s.service = &service{items: make(map[string]item), edit: foundIf(func(*service, string, item) bool { return true })}
		get := declared.Request{Name: "get", IsRead: true, UsesKey: true, Freshness: declared.MayBeStale}
		c := New([]declared.Request{{Name: "put"}, get}, 2).NewComparison(s, time.Second, rand.New(rand.NewPCG(1, 1)))
		isWell := c.Repeat(t.Context(), func(ctx context.Context) bool {
			if !c.Change(ctx) || !c.Record(ctx) {
				return false
			}
			c.ChangeAgain(ctx)
			clear(s.entries)
			isSame, _ := c.Compare(ctx, Step{Describe: func() string { return "after a restart" }})
			return isSame
		})
		isAccused := strings.Contains(lists.Join(s.events, " ", func(e histories.Event) string { return e.Key }), "confirmed")
		if isAccused == want {
			t.Errorf("with entries that last %s, the result is %t: %v", lifetime, isWell, s.events)
		}
	}
}
