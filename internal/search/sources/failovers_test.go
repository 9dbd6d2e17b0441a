package sources

import (
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
)

// sourceOf returns the source of a search of a minute, whose usual tests take a given time.
func sourceOf(plan plans.Plan, usual time.Duration) *Failovers {
	s := subjecttest.Calibrated(subjecttest.Runner{}, plan, true /* isDurable */)
	s.Budget = time.Minute
	s.System.ServeWithin = 30 * time.Second
	s.System.MaxLinkDelay = 25 * time.Millisecond
	return NewFailovers(s, func() time.Duration { return usual })
}

func TestTheTestsStayWithinTheirShareOfTheBudget(t *testing.T) {
	few, many := rules.FewFailovers.Name, rules.ManyFailovers.Name
	for perCycle, want := range map[time.Duration][]string{
		time.Second / 2:  {few, few, many, many, many, many},
		3 * time.Second:  {few, few, many},
		30 * time.Second: nil,
	} {
		s := sourceOf(plans.Default(), perCycle/firstTestInTests)
		var got []string
		for test, _ := s.Next(); test != nil; test, _ = s.Next() {
			if second, _ := s.Next(); second != nil {
				t.Fatal("a second test begins while one runs")
			}
			got = append(got, test.Rule())
			o := subjecttest.Ran(t, "")
			o.Took = perCycle * time.Duration(s.running)
			s.Observe(o)
		}
		if !slices.Equal(got, want) {
			t.Errorf("with cycles of %s the tests are %q, want %q", perCycle, got, want)
		}
	}
}

func TestTheLinksHaveAShortDelayUnlessTheUserHasSetOne(t *testing.T) {
	for given, want := range map[time.Duration]time.Duration{0: 2 * time.Millisecond, 9 * time.Millisecond: 9 * time.Millisecond} {
		plan := plans.Default()
		plan.LinkDelay = given
		test, _ := sourceOf(plan, time.Second).Next()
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
		s := sourceOf(plans.Default(), time.Second)
		_, _ = s.Next()
		o := subjecttest.Ran(t, "")
		for _, term := range led {
			o.Run.History = append(o.Run.History, histories.Event{Status: &histories.Status{Role: "leader", Term: term}})
		}
		s.Observe(o)
		if test, _ := s.Next(); test.Plan.LinkDelay != want {
			t.Errorf("after leaders in the terms %v the delay is %s, want %s", led, test.Plan.LinkDelay, want)
		}
	}
}
