package bisect

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/results"
)

// A behaviour is how the variants of a commit end.
type behaviour struct {
	// These are the probabilities of the same failure, of an inconclusive end, and of a failure with another mechanism.
	fails, other, similar float64
	// repeats is true if the repeated test fails.
	repeats bool
	broken  bool
}

// lostWrite is the failure that these tests bisect.
var lostWrite = recurrence.Identity{Kind: "lost-write", Mechanism: "entry-removed"}

// newHistory returns the history that git rev-list has printed.
func newHistory(good, bad, list string) *history {
	h := &history{good: good, bad: bad, parents: make(map[string][]string), commits: make(map[string]Commit)}
	h.add(list)
	return h
}

// linear returns a history of the commits 1 to 16, after the good commit 0.
func linear() *history {
	h := newHistory("0", "16", "")
	for n := 16; n > 0; n-- {
		h.add(fmt.Sprintf(">\x00%d\x00%d\x00\n", n, n-1))
	}
	return h
}

// play bisects commits with numbers as their names. Each test takes 100 ms of the default budget.
func play(h *history, seed uint64, of func(n int) behaviour) *Result {
	return playAfter(nil, DefaultBudget, h, seed, of)
}

// playAfter is like play, but continues earlier bisections with another budget.
func playAfter(
	earlier map[string]results.VariantCounts, budget time.Duration, h *history, seed uint64, of func(n int) behaviour,
) *Result {
	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	random := rand.New(rand.NewPCG(seed, 0))
	var spent time.Duration
	runner := func(ctx context.Context, commit string, t *tally, isDone func() bool) error {
		n, _ := strconv.Atoi(commit)
		b := of(n)
		if b.broken {
			return errors.New("does not build")
		}
		if b.repeats {
			t.addFailedRepetition(lostWrite)
		}
		for !isDone() && ctx.Err() == nil {
			switch drawn := random.Float64(); {
			case drawn < b.other:
				t.Inconclusive++
			case drawn < b.other+b.fails:
				t.addVariant(recurrence.Fails, lostWrite)
			case drawn < b.other+b.fails+b.similar:
				t.addVariant(recurrence.Fails, recurrence.Identity{Kind: lostWrite.Kind, Mechanism: "unsynced"})
			default:
				t.Passed++
			}
			t.spent += 100 * time.Millisecond
			spent += 100 * time.Millisecond
			if spent >= budget {
				cancel(errBudget)
			}
		}
		return nil
	}
	return newSearch(h, runner, limitsOf(budget, false), io.Discard).runAfter(ctx, Background{Followed: lostWrite, Variants: earlier})
}

// since returns commits that fail at a rate from the guilty one on.
func since(guilty int, rate float64) func(int) behaviour {
	return func(n int) behaviour {
		if n < guilty {
			return behaviour{}
		}
		return behaviour{fails: rate, repeats: n == 16}
	}
}

func hashes(result *Result) (all []string) {
	for _, commit := range result.Commits {
		all = append(all, commit.Hash)
	}
	return all
}

func TestNoInnocentCommitIsNamedAtAnyRate(t *testing.T) {
	const bisections = 96
	for rate, minFound := range map[float64]int{1: 96, 0.5: 96, 0.1: 96, 1.0 / 80: 90, 0.002: 0, 0: 0} {
		found := 0
		for seed := range bisections {
			guilty := 1 + seed%16
			result := play(linear(), uint64(seed), since(guilty, rate))
			if !slices.Contains(hashes(result), strconv.Itoa(guilty)) {
				t.Fatalf("rate %v, seed %d: commit %d is guilty, but %s", rate, seed, guilty, result.Evidence)
			}
			if result.Outcome == Found {
				found++
			}
		}
		t.Logf("rate %v: %d of %d are found", rate, found, bisections)
		if found < minFound {
			t.Errorf("rate %v: want at least %d", rate, minFound)
		}
	}
}

func TestShortBisectionsFindARareBugFarMoreOftenIfTheirVariantsAddUp(t *testing.T) {
	const bisections, nights, rate = 96, 5, 0.04
	for _, addsUp := range []bool{true, false} {
		found := 0
		for seed := range bisections {
			guilty := 1 + seed%16
			result := new(Result)
			for night := 0; night < nights && result.Outcome != Found; night++ {
				if !addsUp {
					result.Variants = nil
				}
				result = playAfter(result.Variants, time.Minute, linear(), uint64(seed*nights+night), since(guilty, rate))
				if !slices.Contains(hashes(result), strconv.Itoa(guilty)) {
					t.Fatalf("seed %d, night %d: commit %d is guilty, but %s", seed, night, guilty, result.Evidence)
				}
			}
			if result.Outcome == Found {
				found++
			}
		}
		t.Logf("%d of %d are found; the variants add up: %t", found, bisections, addsUp)
		if addsUp && found < bisections*9/10 || !addsUp && found > bisections/2 {
			t.Error("want nine in ten if the variants add up, and at most half otherwise")
		}
	}
}

func TestCommitsThatCouldMisleadABisection(t *testing.T) {
	for name, c := range map[string]struct {
		of      func(n int) behaviour
		outcome Outcome
		commits []string // nil: any
		says    string
	}{
		"the good commit fails too": {since(0, 0.1), Older, nil, "the bug is older, because the good commit 0 fails"},
		"the bad commit passes":     {since(17, 1), NotReproduced, nil, "fails 0 of 1000 variants"},
		"the bad commit does not build": {
			func(int) behaviour { return behaviour{broken: true} }, NotReproduced, nil, "16 does not build",
		},
		"other commits do not build": {
			func(n int) behaviour {
				b := since(5, 0.5)(n)
				b.broken = n == 0 || n >= 7 && n <= 10
				return b
			},
			Found, []string{"5"}, "were skipped, because each does not build",
		},
		"the parent does not build": {
			func(n int) behaviour {
				b := since(5, 0.5)(n)
				b.broken = n == 3 || n == 4
				return b
			},
			Range, []string{"5", "4", "3"}, "the range 2..5 (3 commits), and",
		},
		"a later commit makes the bug frequent": {
			func(n int) behaviour {
				if n >= 11 {
					return behaviour{fails: 0.7}
				}
				return since(4, 0.03)(n)
			},
			Found, []string{"4"}, "",
		},
		"a later commit gives the failed seed its history": {
			func(n int) behaviour { return behaviour{repeats: n >= 11} }, Range, nil, "0..11 (11 commits) or older",
		},
		"another bug ends some tests of all commits": {
			func(n int) behaviour {
				b := since(9, 0.3)(n)
				b.other = 0.3
				return b
			},
			Found, []string{"9"}, "",
		},
		"another bug ends all tests of the parent": {
			func(n int) behaviour {
				if n == 8 {
					return behaviour{other: 1}
				}
				return since(9, 0.3)(n)
			},
			Range, []string{"9", "8"}, "ends its tests in another way",
		},
		"another bug hides the failure until it is mended": {
			func(n int) behaviour {
				if n >= 6 && n < 9 {
					return behaviour{other: 0.5}
				}
				return since(6, 0.5)(n)
			},
			Range, []string{"9", "8", "7", "6"}, "may hide the failure",
		},
	} {
		for seed := range uint64(5) {
			result := play(linear(), seed, c.of)
			text := strings.Join(append(result.Notes, result.Evidence), "\n")
			hasCommits := c.commits == nil || slices.Equal(hashes(result), c.commits)
			if result.Outcome != c.outcome || !hasCommits || !strings.Contains(text, c.says) {
				t.Errorf("%s, seed %d: %s %v: %s", name, seed, result.Outcome, hashes(result), text)
			}
		}
	}
}

// Each letter of a history is a commit from 0 on. "." passes, "x" has the bug, "o" has another one with the same
// symptom, and "b" has both, or one bug that shows in two ways. "r" has the bug, which seldom shows its mechanism.
func TestOnlyACommitSinceWhichTheSameFailureOccursIsNamed(t *testing.T) {
	behaviours := map[byte]behaviour{
		'x': {fails: 0.7}, 'o': {similar: 0.7}, 'b': {fails: 0.3, similar: 0.6}, 'r': {fails: 0.15, similar: 0.85},
	}
	for history, want := range map[string]string{
		".xxxxxxxxxx.xxxxx": "12", // The first bug was fixed.
		"xxxxxxxxxxxxxxx.x": "16",
		"xx.xxxxx.xxxx.xxx": "14",
		"ooooo..xxxxxxxxxx": "7",
		"ooooobbbbxxxxxxxx": "5",
		"...bbbbbbbbbbbbbb": "3",
		"..oooooooxxxxxxxx": string(Range), // The commit 9 may only have changed how an older bug shows.
		".xxxxooooxxxxxxxx": string(Range),
		"oooo.rrrrrrrrrrrr": "5",
		"..ooooooorrrrrrrr": "9",
		".rrrrrrrrrorrrrrr": "11",
		"rrrrrrrrrrrrrrrrr": string(Older),
		"xxxxxxxxxxxxxxxxx": string(Older),
	} {
		for seed := range uint64(10) {
			result := play(linear(), seed, func(n int) behaviour { return behaviours[history[n]] })
			got := string(result.Outcome)
			if result.Outcome == Found {
				got = result.Commits[0].Hash
			}
			// Where an older bug fails most tests of the parent, it may hide the failure, so a range is true as well.
			mayBeHidden := (strings.Contains(history, "ob") || strings.Contains(history, "or")) &&
				slices.Contains(hashes(result), want)
			if got != want && !mayBeHidden || result.WasAbsent == (result.Outcome == Older) {
				t.Errorf("%s, seed %d: got %s (absent: %t), want %s: %s", history, seed, got, result.WasAbsent, want, result)
			}
		}
	}
}

func TestACommitExplainsFurtherMechanismsOnlyIfItsParentHasNone(t *testing.T) {
	for parent, want := range map[behaviour]int{{}: 1, {similar: 0.1}: 0} {
		result := play(linear(), 1, func(n int) behaviour {
			if n < 5 {
				return parent
			}
			return behaviour{fails: 0.4, similar: 0.6}
		})
		if result.Outcome != Found || len(result.Further) != want {
			t.Errorf("after a parent with %+v: %s explains %v", parent, result, result.Further)
		}
	}
}

func TestABugThatSeldomShowsItsMechanismNeedsNoLongerBudget(t *testing.T) {
	for seed := range uint64(10) {
		// These are 120 variants, whereas ten at each of the 12 failing commits would be needed to see the mechanism.
		result := playAfter(nil, 12*time.Second, linear(), seed, func(n int) behaviour {
			return map[bool]behaviour{true: {fails: 0.1, similar: 0.9}}[n >= 5]
		})
		if !slices.Contains(hashes(result), "5") || seed < 5 && result.Outcome != Found {
			t.Errorf("seed %d: %s", seed, result)
		}
	}
}

func TestNoBudgetIsSoShortThatTheCommitOfAFixedBugIsNamed(t *testing.T) {
	const history = ".xxxxxxxxxx.xxxxx"
	for budget := time.Second; budget < time.Minute; budget += time.Second / 2 {
		result := playAfter(nil, budget, linear(), 1, func(n int) behaviour {
			return map[byte]behaviour{'x': {fails: 1}}[history[n]]
		})
		if !slices.Contains(hashes(result), "12") {
			t.Errorf("with %s: %s", budget, result)
		}
	}
}

func TestARunWithoutAMechanismGetsTheFirstOneOfItsVariants(t *testing.T) {
	plain := recurrence.Identity{Kind: lostWrite.Kind}
	counted := tally{followed: newTarget(plain)}
	for _, way := range []recurrence.Identity{plain, lostWrite, {Kind: lostWrite.Kind, Mechanism: "unsynced"}, lostWrite} {
		counted.addVariant(recurrence.Fails, way)
	}
	if want := (recurrence.Counts{Failed: 2, Inconclusive: 2, Similar: 2}); counted.exactCounts() != want {
		t.Errorf("the counts are %+v, want %+v", counted.exactCounts(), want)
	}
	crash := recurrence.Identity{Kind: "crash", Exit: "panic gap", Mechanism: "failed-start"}
	if !newTarget(crash).matches(recurrence.Identity{Kind: crash.Kind, Exit: crash.Exit}) {
		t.Error("a crash with the same words does not match")
	}
}

func TestABugIsFoundOnEitherSideOfAMergeAndInTheMerge(t *testing.T) {
	h := newHistory("0", "6", strings.ReplaceAll(">|6|5|\n>|5|2 4|\n>|4|3|\n>|3|0|\n>|2|1|\n>|1|0|\n", "|", "\x00"))
	for _, failing := range [][]int{{1, 2, 5, 6}, {2, 5, 6}, {3, 4, 5, 6}, {4, 5, 6}, {5, 6}, {6}} {
		result := play(h, 1, func(n int) behaviour {
			if slices.Contains(failing, n) {
				return behaviour{fails: 0.4}
			}
			return behaviour{}
		})
		if result.Outcome != Found || result.Commits[0].Hash != strconv.Itoa(failing[0]) {
			t.Errorf("%v fail, but %s", failing, result.Evidence)
		}
		if isMerge := failing[0] == 5; isMerge != strings.HasSuffix(result.Evidence, "parents 0 of 300 and 0 of 300") {
			t.Errorf("%v fail, and the evidence is: %s", failing, result.Evidence)
		}
	}
}

func TestTheAnswerHasTheGuiltyCommitInAnyHistory(t *testing.T) {
	const commits = 12
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 1))
		guilty := 1 + random.IntN(commits)
		hasBug := map[int]bool{guilty: true}
		isBroken := make(map[int]bool)
		var lines []string
		for n := 1; n <= commits; n++ {
			// Each commit merges a random earlier one into the last one.
			parents := slices.Compact([]int{n - 1, random.IntN(n)})
			hasBug[n] = hasBug[n] || slices.ContainsFunc(parents, func(parent int) bool { return hasBug[parent] })
			isBroken[n] = n < commits && random.IntN(4) == 0
			lines = append(lines, fmt.Sprintf(">\x00%d\x00%s\x00\n", n, lists.Join(parents, " ", strconv.Itoa)))
		}
		slices.Reverse(lines)
		h := newHistory("0", strconv.Itoa(commits), strings.Join(lines, ""))
		result := play(h, seed, func(n int) behaviour {
			if hasBug[n] {
				return behaviour{fails: 0.2, broken: isBroken[n]}
			}
			return behaviour{broken: isBroken[n]}
		})
		if !slices.Contains(hashes(result), strconv.Itoa(guilty)) {
			t.Fatalf("seed %d: commit %d is guilty, but %s", seed, guilty, result.Evidence)
		}
	}
}

func TestAShortBudgetNamesOnlyACommitThatNearlyAlwaysFails(t *testing.T) {
	for _, c := range []struct {
		child, parent tally
		outcome       Outcome
		says          string
	}{
		{tally{Failed: 7, Passed: 7}, tally{Passed: 100}, Range, "0..1 (1 commit) or older"},
		{tally{Failed: 7, Passed: 7}, tally{Passed: recurrence.MaxPasses}, Found, "0 of 300"},
		{tally{Failed: 7, Passed: 7}, tally{Passed: 100, spent: thoroughTime}, Found, "0 of 100"},
		{tally{Failed: 7}, tally{Passed: 14}, Found, "the time did not suffice"},
		{tally{Failed: 7}, tally{Passed: 4}, Range, "the budget has ended"},
	} {
		ctx, cancel := context.WithCancelCause(t.Context())
		cancel(errBudget)
		s := newSearch(newHistory("0", "1", ">\x001\x000\x00\n"), nil, limits{}, io.Discard)
		c.child.exact = c.child.Failed
		s.tallies = map[string]*tally{"1": &c.child, "0": &c.parent}
		result := s.conclude(ctx)
		text := strings.Join(append(result.Notes, result.Evidence), "\n")
		if result.Outcome != c.outcome || !strings.Contains(text, c.says) {
			t.Errorf("the commit %s, and its parent %s: %s: %s", &c.child, &c.parent, result.Outcome, text)
		}
	}
}
