package sources

import (
	"cmp"
	"reflect"
	"testing"
	"time"

	_ "github.com/capsize-raft/capsize/internal/nemesis/catalog"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

const ms = time.Millisecond

// twoSecondTest returns a test of two seconds with the given steps.
func twoSecondTest(steps ...schedule.Step) nearbyTest {
	return nearbyTest{Faults: schedule.Schedule{Seed: 1, Steps: steps}, TimeLimit: 2000 * ms}
}

// overlapping returns a test with a step during another one, and a step that begins when another one ends.
func overlapping() nearbyTest {
	return twoSecondTest(
		schedule.Step{At: 0, Duration: 600 * ms, Fault: "pause", Target: schedule.Leader},
		schedule.Step{At: 300 * ms, Duration: ms, Fault: "kill", Target: "n2"},
		schedule.Step{At: 600 * ms, Duration: 1400 * ms, Fault: "partition", Target: schedule.Leader},
	)
}

// instants returns the beginning and the end of each step.
func instants(steps []schedule.Step) (all []time.Duration) {
	for _, step := range steps {
		all = append(all, step.At, endOf(step))
	}
	return all
}

func TestAVariantIsValidAndKeepsTheOrderOfItsSteps(t *testing.T) {
	original := overlapping()
	before := instants(original.Faults.Steps)
	for seed := range uint64(200) {
		variant := original.Variant(seed)
		if err := variant.Faults.Validate([]string{"n1", "n2", "n3"}, variant.TimeLimit); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		firstRound := variant.Faults.Steps[:len(original.Faults.Steps)]
		after := instants(firstRound)
		for i := range before {
			for j := range i {
				if cmp.Compare(before[i], before[j]) != cmp.Compare(after[i], after[j]) {
					t.Fatalf("seed %d: the instants are %v, want them in the same order as %v", seed, after, before)
				}
			}
		}
	}
}

func TestASeedDeterminesItsVariant(t *testing.T) {
	original := overlapping()
	for seed := range uint64(200) {
		variant := original.Variant(seed)
		if variant.Faults.Seed != seed {
			t.Fatalf("the variant has the seed %d, want %d", variant.Faults.Seed, seed)
		}
		if again := original.Variant(seed); !reflect.DeepEqual(again, variant) {
			t.Fatalf("seed %d: the second variant is %+v, want %+v", seed, again, variant)
		}
	}
}

func TestVariantsDifferAndLeaveTheOriginalUnchanged(t *testing.T) {
	original := overlapping()
	lengths := make(map[time.Duration]bool)
	rounds := make(map[int]bool)
	for seed := range uint64(200) {
		variant := original.Variant(seed)
		lengths[variant.TimeLimit] = true
		rounds[len(variant.Faults.Steps)/len(original.Faults.Steps)] = true
	}
	if len(lengths) < 100 || !lengths[original.TimeLimit] {
		t.Errorf("the variants have %d lengths, want at least 100, including the original one", len(lengths))
	}
	if len(rounds) != maxRounds {
		t.Errorf("the numbers of rounds are %v, want each from 1 to %d", rounds, maxRounds)
	}
	if !reflect.DeepEqual(original, overlapping()) {
		t.Errorf("the original test has become %+v, want it unchanged", original)
	}
}

func TestAFaultWithALastingEffectIsNotRepeated(t *testing.T) {
	for _, fault := range []string{"amnesia", "remove", "upgrade", "restore"} {
		t.Run(fault, func(t *testing.T) {
			original := twoSecondTest(schedule.Step{At: 100 * ms, Duration: 500 * ms, Fault: fault, Target: "n2"})
			for seed := range uint64(50) {
				if steps := original.Variant(seed).Faults.Steps; len(steps) != 1 {
					t.Fatalf("%s has become %+v, want a single step", fault, steps)
				}
			}
		})
	}
}

func TestAStepThatOutlastsTheTimeLimitKeepsItsOvertime(t *testing.T) {
	const overtime = 30 * time.Second
	pause := schedule.Step{At: time.Second, Duration: time.Second + overtime, Fault: "pause", Target: "n2"}
	original := twoSecondTest(pause)
	for seed := range uint64(50) {
		variant := original.Variant(seed)
		if steps := variant.Faults.Steps; len(steps) != 1 || endOf(steps[0])-variant.TimeLimit != overtime {
			t.Fatalf("got %+v, want one step that ends %s after the time limit", variant, overtime)
		}
	}
}

func TestAScriptKeepsItsRuleAndItsTimeLimit(t *testing.T) {
	original := twoSecondTest()
	original.Faults.Script = &schedule.Script{Rule: "log-survives-restart", Election: time.Second}
	elections := make(map[time.Duration]bool)
	for seed := range uint64(20) {
		variant := original.Variant(seed)
		if variant.Faults.Script.Rule != original.Faults.Script.Rule || variant.TimeLimit != original.TimeLimit {
			t.Fatalf("got %+v, want the rule and the time limit of %+v", variant, original)
		}
		elections[variant.Faults.Script.Election] = true
	}
	if len(elections) < 10 {
		t.Errorf("the variants have the election times %v, want at least 10 different ones", elections)
	}
	if got := original.Faults.Script.Election; got != time.Second {
		t.Errorf("the election time of the original has become %s, want 1s", got)
	}
}

func TestASimilarVariantKeepsTheSeedAndMovesEachStepOnlyALittle(t *testing.T) {
	original := nearbyTest{TimeLimit: 9 * time.Second, Faults: schedule.Schedule{
		Seed:  7,
		Steps: []schedule.Step{{At: 3 * time.Second, Duration: time.Second, Fault: "pause"}},
	}}
	times := make(map[time.Duration]bool)
	for seed := range uint64(100) {
		faults := original.Similar(seed).Faults
		if faults.Seed != 7 || len(faults.Steps) != 1 {
			t.Fatalf("seed %d: got %+v, want the seed 7 and one step", seed, faults)
		}
		// The original 3 s are divided or multiplied by at most 1 + maxDeviation.
		at := faults.Steps[0].At
		if at < 2000*ms || at > 4500*ms {
			t.Fatalf("seed %d: the step begins at %s, want 2 s to 4.5 s", seed, at)
		}
		times[at] = true
	}
	if len(times) < 50 {
		t.Errorf("%d variants differ, want at least 50", len(times))
	}
}
