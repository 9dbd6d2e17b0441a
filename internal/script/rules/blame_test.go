package rules

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	_ "github.com/capsize-raft/capsize/nemesis" // registers the faults
)

// lostWrite returns a failure in which the script of a rule has reached its situation, and lost a write.
func lostWrite(rule string, mechanism evidence.Mechanism, circumstances ...string) Failure {
	return Failure{
		Rule:          rule,
		InSituation:   true,
		Symptom:       "lost-write",
		Mechanism:     mechanism,
		Circumstances: circumstances,
	}
}

func TestEachBugIsDescribedOnceByItsSimplestScript(t *testing.T) {
	outside := lostWrite("snapshot-is-complete", "")
	outside.InSituation = false
	// A failure without a rule is one of the calibration.
	divergedCalibration := Failure{Symptom: "diverged-state"}
	lossInCalibration := lostWrite("", "")
	exit := lostWrite("torn-write", "", "kill")
	exit.Exit = "bad record"
	otherExit := lostWrite("snapshot-is-durable", "", "kill", "snapshot")
	otherExit.Exit = "bad snapshot"
	hang := func(rule, lastWords, circumstance string) Failure {
		return Failure{Rule: rule, Symptom: "no-recovery", LastWords: lastWords, Circumstances: []string{circumstance}}
	}
	for name, c := range map[string]struct {
		failures []Failure
		// want has for each bug the rule that is shown and the rules whose failures it explains, joined by plus signs.
		want []string
	}{
		"the calibration blocks every script": {
			[]Failure{lostWrite("lost-append", ""), lossInCalibration}, []string{"calibration+lost-append"},
		},
		"a bug that needs no fault is not blamed on its rule": {
			[]Failure{lostWrite("commit-needs-majority", evidence.CommitWithoutMajority), {Symptom: "lost-write"}},
			[]string{"calibration+commit-needs-majority"},
		},
		"the rule of a bug says more than a pause of the calibration": {
			[]Failure{
				lostWrite("commit-needs-majority", evidence.CommitWithoutMajority),
				{Symptom: "lost-write", Circumstances: []string{"pause"}},
			},
			[]string{"commit-needs-majority+calibration"},
		},
		"a script tells more than a calibration that blocks nothing": {
			[]Failure{divergedCalibration, lostWrite("lost-append", "")}, []string{"lost-append", "calibration"},
		},
		"a simpler script blocks another one": {
			[]Failure{lostWrite("torn-write", "", "kill", "disk"), lostWrite("log-survives-restart", "", "kill")},
			[]string{"log-survives-restart+torn-write"},
		},
		"neither script is simpler": {
			[]Failure{lostWrite("failed-sync", "", "kill", "disk"), lostWrite("late-append", "", "open writes")},
			[]string{"late-append", "failed-sync"},
		},
		"only one run has an exit": {
			[]Failure{exit, lostWrite("lost-append", "")}, []string{"lost-append", "torn-write"},
		},
		"the exits differ": {[]Failure{exit, otherExit}, []string{"torn-write", "snapshot-is-durable"}},
		"nodes hang after the same line": {
			[]Failure{hang("failed-sync", "not loading", "disk"), hang("torn-write", "not loading", "kill")},
			[]string{"failed-sync+torn-write"},
		},
		"nodes hang after different lines": {
			[]Failure{hang("failed-sync", "not loading", "disk"), hang("torn-write", "waiting for a lock", "kill")},
			[]string{"failed-sync", "torn-write"},
		},
		"the mechanisms differ": {
			[]Failure{lostWrite("late-append", evidence.EntryRemoved), lostWrite("log-is-repaired", evidence.NotApplied)},
			[]string{"late-append", "log-is-repaired"},
		},
		"the rule of the mechanism wins over a simpler script": {
			[]Failure{
				lostWrite("lost-append", evidence.EntryRemoved), lostWrite("overtaken-append", evidence.EntryRemoved, "pause"),
			},
			[]string{"overtaken-append+lost-append"},
		},
		"a term that is not learned does not explain a stall within one term": {
			[]Failure{
				lostWrite("log-is-repaired", evidence.StalledElection),
				lostWrite("candidate-learns-term", evidence.UnlearnedTerm, "kill"),
			},
			[]string{"log-is-repaired", "candidate-learns-term"},
		},
		"a lease is not to blame if no read is confirmed": {
			[]Failure{
				lostWrite("lease-ignores-wall-clock", evidence.ClockLease, "clock"),
				lostWrite("deposed-leader-read", evidence.UnconfirmedRead),
			},
			[]string{"deposed-leader-read+lease-ignores-wall-clock"},
		},
		"a rule of reads is not about a lost write": {
			[]Failure{lostWrite("new-leader-read", ""), lostWrite("overtaken-append", "", "pause")},
			[]string{"overtaken-append+new-leader-read"},
		},
		"a failure outside its situation comes last": {
			[]Failure{outside, lostWrite("failed-sync", "", "disk")}, []string{"failed-sync", "snapshot-is-complete"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			// The order in which the scripts have ended must not matter.
			for range 2 {
				slices.Reverse(c.failures)
				got := lists.Map(Bugs(c.failures), func(bug Bug) string {
					all := append([]int{bug.Shown}, bug.Repeats...)
					return lists.Join(all, "+", func(i int) string { return cmp.Or(c.failures[i].Rule, "calibration") })
				})
				if !slices.Equal(got, c.want) {
					t.Errorf("the bugs are %q, want %q", got, c.want)
				}
			}
		})
	}
}

func TestTheRulesOfTheMechanismsExist(t *testing.T) {
	for mechanism, names := range rulesAgainst {
		for _, name := range names {
			if _, known := Named(name); !known {
				t.Errorf("%s names the unknown rule %s, want only existing rules", mechanism, name)
			}
		}
	}
}

func TestTheCircumstancesEndWithTheFailure(t *testing.T) {
	// The script begins round 0, and leaves writes open after one second.
	history := storyOf("0 left-open")
	for i, name := range []string{"partition", "power-failure", "pause"} {
		fault := &histories.Fault{Name: name, Phase: histories.TookEffect}
		history = append(history, histories.Event{Time: time.Duration(2+i) * time.Second, Fault: fault})
	}
	// The faults begin after 2, 3 and 4 seconds. A partition never counts, a power failure counts as a kill too, and
	// the pause comes after the failure.
	got := strings.Join(CircumstancesAt(history, 3*time.Second), ", ")
	if want := "open writes, kill, power-failure"; got != want {
		t.Errorf("the circumstances are %q, want %q", got, want)
	}
}
