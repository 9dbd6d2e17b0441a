package followup

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// testsWith returns a set of count tests. The first with[kind] of them have an event of that kind, on n1.
func testsWith(count int, with map[string]int) *contrastTests {
	t := new(contrastTests)
	for i := range count {
		kinds := lists.Filter(slices.Collect(maps.Keys(with)), func(kind string) bool { return i < with[kind] })
		t.Add(contrastTest{Events: lists.Map(kinds, func(kind string) contrastEvent { return event(kind, "n1", 1) })})
	}
	return t
}

// event returns an event of the timeline that has happened on a node in the given second.
func event(kind, node string, second int) contrastEvent {
	return contrastEvent{Kind: kind, Node: node, At: time.Duration(second) * time.Second}
}

// line returns a log line that is its own template.
func line(text, node string, second int) contrastEvent {
	e := event(text, node, second)
	e.Line = text
	return e
}

func TestAnEventIsShownOnlyIfEnoughTestsSeparateByIt(t *testing.T) {
	share := func(with, of int) evidence.Share { return evidence.Share{With: with, Of: of} }
	for name, c := range map[string]struct {
		// failed and passed say how many of these tests have the event.
		failed, passed evidence.Share
		isShown        bool
	}{
		"it separates":                   {failed: share(42, 42), passed: share(6, 106), isShown: true},
		"just enough tests":              {failed: share(4, 4), passed: share(0, 8), isShown: true},
		"too few have failed":            {failed: share(3, 3), passed: share(0, 100)},
		"too few have passed":            {failed: share(40, 40), passed: share(0, 7)},
		"most failures lack it":          {failed: share(20, 42), passed: share(0, 106)},
		"many lack it, but it is rare":   {failed: share(25, 42), passed: share(4, 106), isShown: true},
		"many lack it, and it is common": {failed: share(25, 42), passed: share(20, 106)},
		"most others have it too":        {failed: share(42, 42), passed: share(80, 106)},
		"chance explains the counts":     {failed: share(4, 4), passed: share(4, 10)},
	} {
		t.Run(name, func(t *testing.T) {
			failed := testsWith(c.failed.Of, map[string]int{"x": c.failed.With})
			passed := testsWith(c.passed.Of, map[string]int{"x": c.passed.With})
			if got := sharedEvents(contrastTest{Events: []contrastEvent{event("x", "n1", 1)}}, failed, passed); (len(got) > 0) != c.isShown {
				t.Errorf("the shared events are %v, want the event shown: %t", got, c.isShown)
			}
		})
	}
}

func TestTheLinesOfOneEventAreShownWithItAndOnTheNodeThatWentWrong(t *testing.T) {
	// The transfer on the affected node n2 must be preferred to the later one on n3. Two lines are logged at the same time
	// and in nearly the same tests, so they merge with it. The line "compacted" comes later, and stays separate.
	events := []contrastEvent{
		event("a transfer began", "n2", 1), line("transferring", "n1", 1), line("timeout now", "n2", 1),
		event("a transfer began", "n3", 5), line("compacted", "n3", 7),
	}
	failed := testsWith(42, map[string]int{"a transfer began": 42, "transferring": 42, "timeout now": 40, "compacted": 42})
	passed := testsWith(106, map[string]int{"a transfer began": 6, "transferring": 6, "timeout now": 5, "compacted": 30})
	got := sharedEvents(contrastTest{Events: events, Affected: "n2"}, failed, passed)
	want := `[a transfer began: 42 of 42 failed tests, 6 of 106 others ` +
		`a line like "compacted": 42 of 42 failed tests, 30 of 106 others]`
	if fmt.Sprint(got) != want {
		t.Fatalf("the shared events are %v, want %s", got, want)
	}
	if first := got[0]; first.Node != "n2" || first.Line != "transferring" || first.LoggedBy != "n1" {
		t.Errorf("the first event is %#v, want it on n2, with the line transferring of n1", first)
	}
}

func TestAtMostThreeEventsAreShownAndOneIsOfTheTimeline(t *testing.T) {
	events := []contrastEvent{line("a", "n1", 1), line("b", "n1", 2), line("c", "n1", 3), line("d", "n1", 4), event("e", "n1", 5)}
	failed := testsWith(20, map[string]int{"a": 20, "b": 20, "c": 20, "d": 20, "e": 20})
	passed := testsWith(100, map[string]int{"a": 2, "b": 1, "c": 3, "d": 4, "e": 20})
	shared := sharedEvents(contrastTest{Events: events}, failed, passed)
	got := lists.Join(shared, "", func(e evidence.SharedEvent) string { return e.Kind + e.Line })
	// The lines b and a are the rarest in the passed tests, and the event e takes the place of the line c.
	if want := "bae"; got != want {
		t.Errorf("the events are %q, want %q", got, want)
	}
}

func TestACommonEventIsShownOnlyIfItIsAlwaysOnTheAffectedNode(t *testing.T) {
	for isAlways, want := range map[bool]string{
		true:  "[the affected node restarted: 30 of 30 failed tests, 10 of 30 others]",
		false: "[]",
	} {
		t.Run(fmt.Sprintf("isAlways=%v", isAlways), func(t *testing.T) {
			// The restart moves from node to node. The last test, which is the one to explain, has it on n3.
			var failed, passed contrastTests
			var last contrastTest
			for i := range 30 {
				restart := event("a node restarted", fmt.Sprint("n", 1+i%3), 1)
				restart.Did = "restarted"
				passed.Add(contrastTest{Events: []contrastEvent{restart}})
				last = contrastTest{Events: []contrastEvent{restart}, Affected: "n3"}
				if isAlways {
					last.Affected = restart.Node
				}
				failed.Add(last)
			}
			if got := fmt.Sprint(sharedEvents(last, &failed, &passed)); got != want {
				t.Errorf("the shared events are %s, want %s", got, want)
			}
		})
	}
}

func TestIndependentFailuresContradictWhatOnlyTheVariantsOfOneShare(t *testing.T) {
	// Three more variants leave the weighted share at 25/28. Three families of their own lower it to 5/8, which is below
	// minWeightedShare, because the 25 variants weigh only 5.
	for name, c := range map[string]struct {
		// families has the family of each further failed test, which lacks the event.
		families []string
		isShown  bool
	}{
		"variants of the same failure": {families: []string{"", "", ""}, isShown: true},
		"independent failures":         {families: []string{"a", "b", "c"}, isShown: false},
	} {
		t.Run(name, func(t *testing.T) {
			// These tests all belong to the family "".
			failed := testsWith(25, map[string]int{"pause": 25})
			for _, family := range c.families {
				failed.Add(contrastTest{Family: family})
			}
			got := sharedEvents(contrastTest{Events: []contrastEvent{event("pause", "n1", 1)}}, failed, testsWith(50, nil))
			if (len(got) > 0) != c.isShown {
				t.Errorf("the shared events are %v, want the event shown: %t", got, c.isShown)
			}
		})
	}
}

func TestASecondEventIsLeftOutIfFarWorseAndPreventsATitleIfAsGood(t *testing.T) {
	type result struct {
		shown int
		// isDecisive is true if one event stands out enough to be named in the title of the failure.
		isDecisive bool
	}
	test := contrastTest{Events: []contrastEvent{event("a", "n1", 1), event("b", "n1", 2)}}
	failed := testsWith(20, map[string]int{"a": 20, "b": 20})
	for name, c := range map[string]struct {
		// passedWithA and passedWithB say how many of the 100 passed tests have each event.
		passedWithA, passedWithB int
		want                     result
	}{
		"far worse":            {passedWithA: 5, passedWithB: 50, want: result{shown: 1, isDecisive: true}},
		"as good and rare":     {passedWithA: 5, passedWithB: 6, want: result{shown: 2, isDecisive: true}},
		"somewhat worse":       {passedWithA: 30, passedWithB: 50, want: result{shown: 2, isDecisive: true}},
		"as good and frequent": {passedWithA: 35, passedWithB: 40, want: result{shown: 2, isDecisive: false}},
	} {
		t.Run(name, func(t *testing.T) {
			shared := sharedEvents(test, failed, testsWith(100, map[string]int{"a": c.passedWithA, "b": c.passedWithB}))
			_, isDecisive := evidence.DecisiveEvent(shared)
			if got := (result{len(shared), isDecisive}); got != c.want {
				t.Errorf("the shared events %v give %+v, want %+v", shared, got, c.want)
			}
		})
	}
}

func TestTheChanceIsThatOfFishersExactTest(t *testing.T) {
	// Of the 70 ways to choose the 4 tests with the event among 8, 16 include three failed tests, and one all four.
	c := candidate{failed: evidence.Share{With: 3, Of: 4}, passed: evidence.Share{With: 1, Of: 4}}
	if got := c.pValue(); math.Abs(got-17.0/70) > 1e-9 {
		t.Errorf("the p-value is %f, want 17/70", got)
	}
}
