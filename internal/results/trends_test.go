package results

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// world draws nights: every test has a usual value, every night and run its own noise.
type world struct {
	random     *rand.Rand
	systems    int
	nightNoise float64 // of the machine, for all systems alike
	ownNoise   float64 // of a system that night
	runNoise   float64
	wildRuns   float64 // share of runs that come to a third of what they should
	wildNights float64 // share of nights in which the machine is half as fast
}

func (w world) night(slow map[string]float64) []TrendSample {
	var samples []TrendSample
	mood := w.random.NormFloat64() * w.nightNoise
	if w.random.Float64() < w.wildNights {
		mood -= math.Ln2
	}
	for s := range w.systems {
		for _, series := range []string{"register", "queue", "bank"} {
			system := fmt.Sprint("s", s)
			own := w.random.NormFloat64() * w.ownNoise
			for test := range 10 {
				if w.random.IntN(3) == 0 {
					continue // the time was over
				}
				value := float64(100*(test+1)) * math.Exp(mood+own+w.random.NormFloat64()*w.runNoise)
				if w.random.Float64() < w.wildRuns {
					value /= 3
				}
				if factor := slow[system+series]; factor > 0 {
					value *= factor
				}
				samples = append(samples, TrendSample{system, series, fmt.Sprint(system, series, test), value})
			}
		}
	}
	return samples
}

func (w world) nights(n int) [][]TrendSample {
	var all [][]TrendSample
	for range n {
		all = append(all, w.night(nil))
	}
	return all
}

func worlds(seed uint64) map[string]world {
	next := func() *rand.Rand { seed++; return rand.New(rand.NewPCG(seed, 1)) }
	return map[string]world{
		"a quiet machine":             {next(), 6, 0.02, 0.02, 0.05, 0, 0},
		"a busy machine":              {next(), 6, 0.25, 0.05, 0.2, 0.05, 0.05},
		"one system, a quiet machine": {next(), 1, 0.03, 0.02, 0.1, 0.02, 0},
		"one system, a busy machine":  {next(), 1, 0.2, 0.05, 0.2, 0.05, 0},
		"runs that hardly agree":      {next(), 4, 0.1, 0.1, 0.8, 0.1, 0},
	}
}

func TestNightsThatAreAlikeRaiseNoAlarm(t *testing.T) {
	testenv.Slow(t)
	const tried = 40
	for name, w := range worlds(7) {
		nights := w.nights(FewestNights)
		alarms, judged := 0, 0
		for range tried {
			tonight := w.night(nil)
			changes, of := worse(More, tonight, nights)
			if judged += of; len(changes) > 0 {
				alarms++
			}
			nights = append(nights, tonight)
			nights = nights[max(0, len(nights)-12):]
		}
		t.Logf("%s: %d false alarms in %d nights", name, alarms, tried)
		if alarms > 1 || judged < tried {
			t.Errorf("%s: %d false alarms in %d nights, %d series judged", name, alarms, tried, judged)
		}
	}
}

func TestASystemThatBecameSlowIsNamedAndNoOther(t *testing.T) {
	testenv.Slow(t)
	const tried = 25
	for name, least := range map[string]int{"a quiet machine": 21, "a busy machine": 6, "one system, a quiet machine": 20} {
		w := worlds(8)[name]
		named, others := 0, 0
		before := w.nights(12)
		for range tried {
			changes, _ := worse(More, w.night(map[string]float64{"s0queue": 0.5}), before)
			for _, c := range changes {
				if c.System != "s0" || c.Series != "queue" {
					others++
				} else if named++; c.Ratio > 0.75 || c.Confidence < 0.99 || c.Nights < FewestNights || c.Runs < FewestRuns {
					t.Errorf("%s: %+v", name, c)
				}
			}
		}
		t.Logf("%s: named %d times of %d, others %d times", name, named, tried, others)
		if others > 0 {
			t.Errorf("%s: a series that had not changed was named %d times", name, others)
		}
		if named < least {
			t.Errorf("%s: half as fast, and named %d times of %d", name, named, tried)
		}
	}
}

// One system alone cannot tell a machine's bad nights from its own. Two in a row are rare.
func TestBadNightsOfTheMachineAreNoTrend(t *testing.T) {
	testenv.Slow(t)
	const tried = 400
	w := world{rand.New(rand.NewPCG(12, 1)), 1, 0.03, 0.02, 0.1, 0, 0.1}
	nights := w.nights(FewestNights + 1)
	alarms, single := 0, 0
	for range tried {
		tonight, last := w.night(nil), len(nights)-1
		if changes, _ := Lately(More, tonight, nights[last], nights[:last]); len(changes) > 0 {
			alarms++
		}
		if changes, _ := worse(More, tonight, nights); len(changes) > 0 {
			single++
		}
		nights = append(nights, tonight)
		nights = nights[max(0, len(nights)-12):]
	}
	t.Logf("%d alarms in %d nights; one night alone would have raised %d", alarms, tried, single)
	if alarms > tried/100 || single <= alarms {
		t.Errorf("%d alarms in %d nights; one night alone would have raised %d", alarms, tried, single)
	}
	slow, before := map[string]float64{"s0queue": 0.5}, world{w.random, 1, 0.03, 0.02, 0.1, 0, 0}.nights(12)
	if changes, _ := Lately(More, w.night(slow), w.night(slow), before); len(changes) != 1 || changes[0].Series != "queue" {
		t.Errorf("half as fast for two nights: %+v", changes)
	}
}

func TestFewNightsOrRunsAreNotJudged(t *testing.T) {
	w := worlds(9)["a quiet machine"]
	slow := w.night(map[string]float64{"s0queue": 0.1})
	if changes, judged := worse(More, slow, w.nights(FewestNights-1)); len(changes) > 0 || judged > 0 {
		t.Errorf("after %d nights: %+v of %d", FewestNights-1, changes, judged)
	}
	if changes, judged := worse(More, slow[:FewestRuns-1], w.nights(20)); len(changes) > 0 || judged > 0 {
		t.Errorf("with %d runs: %+v of %d", FewestRuns-1, changes, judged)
	}
}

func TestAMachineThatIsSlowIsNoSystemsFault(t *testing.T) {
	w := worlds(10)["a quiet machine"]
	before := w.nights(12)
	tonight := w.night(nil)
	for i := range tonight {
		tonight[i].Value /= 3
	}
	if changes, judged := worse(More, tonight, before); len(changes) > 0 || judged == 0 {
		t.Errorf("%+v of %d", changes, judged)
	}
}

func TestTimesThatGrewAreWorseAndThoseThatShrankAreNot(t *testing.T) {
	w := worlds(11)["a quiet machine"]
	before := w.nights(12)
	for factor, want := range map[float64]int{2: 1, 0.5: 0} {
		if changes, _ := worse(Less, w.night(map[string]float64{"s1bank": factor}), before); len(changes) != want {
			t.Errorf("%v times as long: %+v", factor, changes)
		}
	}
}
