package sources

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
)

// sourceOf returns the source of a search of a minute.
func sourceOf(plan plans.Plan) *Failovers {
	s := subjecttest.Calibrated(subjecttest.Runner{}, plan, true /* isDurable */)
	s.Budget = time.Minute
	s.System.ServeWithin = 30 * time.Second
	s.System.MaxLinkDelay = 25 * time.Millisecond
	return NewFailovers(s)
}

func TestTheLongTestsFollowTheShortOnesAndRunOneAtATime(t *testing.T) {
	s := sourceOf(plans.Default())
	next := nextOf(t, nil, s)
	for i, want := range []rules.Rule{rules.FewFailovers, rules.FewFailovers, rules.ManyFailovers} {
		if got := next().Rule(); got != want.Name {
			t.Errorf("test %d is %s, want %s", i, got, want.Name)
		}
		if next() != nil {
			t.Fatal("a second test begins while one runs")
		}
		s.Observe(subjecttest.Ran(t, ""))
	}
}

func TestTheLinksHaveAShortDelayUnlessTheUserHasSetOne(t *testing.T) {
	for given, want := range map[time.Duration]time.Duration{0: 2 * time.Millisecond, 9 * time.Millisecond: 9 * time.Millisecond} {
		plan := plans.Default()
		plan.LinkDelay = given
		test := nextOf(t, nil, sourceOf(plan))()
		if test == nil || test.Plan.LinkDelay != want {
			t.Errorf("with --link-delay %s the test is %+v, want a delay of %s", given, test, want)
		}
	}
}

func TestTheDelayGrowsOnlyIfMostElectionsTakeOneTerm(t *testing.T) {
	for want, led := range map[time.Duration][]uint64{
		8 * time.Millisecond: {1, 2, 4, 5, 6, 7, 8, 9, 10},
		2 * time.Millisecond: {1, 2, 5, 7, 8, 11, 12, 14, 15},
	} {
		s := sourceOf(plans.Default())
		o := subjecttest.Ran(t, "")
		for _, term := range led {
			o.Run.History = append(o.Run.History, histories.Event{Status: &histories.Status{Role: "leader", Term: term}})
		}
		s.Observe(o)
		if test := nextOf(t, nil, s)(); test.Plan.LinkDelay != want {
			t.Errorf("after leaders in the terms %v the delay is %s, want %s", led, test.Plan.LinkDelay, want)
		}
	}
}
