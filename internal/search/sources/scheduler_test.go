package sources

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

// nextOf returns a function that makes the tests of a source in the order of a scheduler, or nil if there is none.
func nextOf(t *testing.T, rotation *results.Rotation, source Source) func() *trial.Test {
	scheduler := NewScheduler(rotation)
	return func() *trial.Test {
		t.Helper()
		choice, err := scheduler.Choose([]Source{source}, func(Offer) bool { return true })
		if err != nil {
			t.Fatal(err)
		}
		if choice == nil {
			return nil
		}
		return choice.Test
	}
}

// fixed is a source whose offers never change.
type fixed struct {
	Source
	offers []Offer
}

func (f *fixed) Offers() []Offer { return f.offers }

// offering returns a source with some offers. Those without a worth or a duration get 1.
func offering(offers ...Offer) *fixed {
	for i := range offers {
		offers[i].Worth = cmp.Or(offers[i].Worth, 1)
		offers[i].Elections = cmp.Or(offers[i].Elections, 1)
		if offers[i].Make == nil {
			offers[i].Make = func() (*trial.Test, error) { return new(trial.Test), nil }
		}
	}
	return &fixed{offers: offers}
}

// play lets a scheduler choose some tests, each of which takes the seconds of its situation, or else one. It returns
// their situations.
func play(t *testing.T, s *Scheduler, tests int, seconds map[string]time.Duration, among ...Source) (played []string) {
	t.Helper()
	for range tests {
		choice, err := s.Choose(among, func(o Offer) bool { return o.Situation != "too long" })
		if choice == nil || err != nil {
			t.Fatalf("after %q the choice is %v, %v", played, choice, err)
		}
		s.Measure(choice, &trial.Outcome{Took: cmp.Or(seconds[choice.Situation], 1) * time.Second})
		played = append(played, choice.Situation)
	}
	return played
}

func TestTheSchedulerPrefersWhatIsCheapAndHasNotOccurred(t *testing.T) {
	impossible := func() (*trial.Test, error) { return nil, nil }
	for name, c := range map[string]struct {
		offers []Offer
		want   string
	}{
		"breadth comes before depth": {
			[]Offer{{Situation: "a"}, {Situation: "b", Worth: 4}, {Situation: "c"}}, "b a c b",
		},
		"the cheaper test comes first": {[]Offer{{Situation: "a", Elections: 2}, {Situation: "b"}}, "b a b"},
		"shared situations take turns": {
			[]Offer{
				{Situation: "a", Shared: []string{"vote"}}, {Situation: "b", Shared: []string{"vote"}},
				{Situation: "c", Shared: []string{"snapshot"}},
			}, "a c b",
		},
		"a situation with variety stays new": {
			[]Offer{{Situation: "a", Worth: 2, Variety: 10}, {Situation: "b"}}, "a a a b a",
		},
		"a test must fit and be possible": {
			[]Offer{{Situation: "too long", Worth: 9}, {Situation: "a", Worth: 9, Make: impossible}, {Situation: "b"}}, "b b",
		},
	} {
		want := strings.Fields(c.want)
		if got := play(t, NewScheduler(nil), len(want), nil, offering(c.offers...)); !slices.Equal(got, want) {
			t.Errorf("%s: the tests are %q, want %q", name, got, want)
		}
	}
}

func TestASourceWithManyOffersLeavesTestsToAnother(t *testing.T) {
	var many []Offer
	for i := range 20 {
		many = append(many, Offer{Situation: strconv.Itoa(i), Worth: 1.5})
	}
	if played := play(t, NewScheduler(nil), 6, nil, offering(many...), offering(Offer{Situation: "other"})); !slices.Contains(played, "other") {
		t.Errorf("the tests are %q, want the other source among them", played)
	}
}

func TestEqualWorthsGetEqualTimesOnceTheirCostsAreMeasured(t *testing.T) {
	seconds := map[string]time.Duration{"quick": 1, "slow": 10}
	spent := make(map[string]time.Duration)
	source := offering(Offer{Situation: "quick"}, Offer{Situation: "slow"})
	for _, situation := range play(t, NewScheduler(nil), 1100, seconds, source) {
		spent[situation] += seconds[situation]
	}
	if ratio := float64(spent["slow"]) / float64(spent["quick"]); ratio < 0.9 || ratio > 1.1 {
		t.Errorf("the seconds have the ratio %.2f, want it to be within a tenth of 1", ratio)
	}
}

func TestTheCostOfOneTestWarnsOfTheOthersOfItsSource(t *testing.T) {
	seconds := map[string]time.Duration{"a1": 20, "a2": 20}
	a := offering(Offer{Situation: "a1", Worth: 1.2}, Offer{Situation: "a2", Worth: 1.1})
	b := offering(Offer{Situation: "b1", Worth: 1.15}, Offer{Situation: "b2"})
	if got, want := play(t, NewScheduler(nil), 3, seconds, a, b), []string{"a1", "b1", "b2"}; !slices.Equal(got, want) {
		t.Errorf("the tests are %q, want %q", got, want)
	}
}

func TestASeriesOfShortSearchesTriesEveryScript(t *testing.T) {
	source := offering(Offer{Situation: "rule", Worth: LikelyWorth}, Offer{Situation: "a"}, Offer{Situation: "b"})
	for hasRotation, want := range map[bool]int{true: 3, false: 1} {
		var rotation *results.Rotation
		if hasRotation {
			rotation = new(results.Rotation)
		}
		tried := make(map[string]bool)
		for range LikelyWorth + 3 {
			rotation = rotation.Next()
			only := play(t, NewScheduler(rotation), 1, nil, source)[0]
			rotation.MarkTried(only)
			tried[only] = true
		}
		if len(tried) != want {
			t.Errorf("with a rotation: %t, the searches have tried %v, want %d scripts", hasRotation, tried, want)
		}
	}
}
