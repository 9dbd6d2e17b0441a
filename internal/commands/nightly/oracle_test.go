package nightly

import (
	"context"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/commands/bisect"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/tally"
	"github.com/capsize-raft/capsize/reports"
)

// This file is the oracle of the nights. It plants bugs and fixes at known commits, lets real nights and bisections
// work on a model of the tests, and compares each morning with the truth.

// A plantedBug loses writes from one commit until another. Each bug has a test, whose seed is the number of the bug.
type plantedBug struct {
	mechanism string
	// added and fixed are positions in the history. fixed is 0 while the bug is open.
	added, fixed int
	// failsOwnOnly is true if the tests of the other bugs do not reveal it.
	failsOwnOnly bool
}

func (b *plantedBug) isAt(position int) bool {
	return b.added <= position && (b.fixed == 0 || position < b.fixed)
}

// An oracle is a repository with planted bugs.
type oracle struct {
	*buggy
	random  *rand.Rand
	commits []string
	planted []*plantedBug
	// hidesMechanism is the share of the failures whose evidence fits several mechanisms.
	hidesMechanism float64
	// shownIn has the failure of each run, by its directory.
	shownIn map[string]recurrence.Identity
	// gone has the commits that the mornings have named for failures that they have later called gone.
	gone map[string]bool
	// story lists the changes and the headlines, for the message of a failed test.
	story []string
}

func newOracle(t *testing.T, seed uint64) *oracle {
	o := &oracle{
		buggy: newBuggy(t), random: rand.New(rand.NewPCG(seed, 0)),
		shownIn: make(map[string]recurrence.Identity), gone: make(map[string]bool),
	}
	o.budget = time.Hour
	o.commits = []string{o.git("rev-parse", "HEAD")}
	return o
}

// change makes one commit. Each word of edits is "+mechanism" for a new bug, "-" for the fix of the oldest open one, or
// "." for nothing. A mechanism that ends with "!" fails only its own test.
func (o *oracle) change(edits string) {
	position := len(o.commits)
	for edit := range strings.FieldsSeq(edits) {
		if mechanism, isNew := strings.CutPrefix(edit, "+"); isNew {
			mechanism, failsOwnOnly := strings.CutSuffix(mechanism, "!")
			o.planted = append(o.planted, &plantedBug{mechanism: mechanism, added: position, failsOwnOnly: failsOwnOnly})
		} else if open := o.openAt(position - 1); edit == "-" && len(open) > 0 {
			open[0].fixed = position
		}
	}
	o.commits = append(o.commits, o.commit())
	o.story = append(o.story, fmt.Sprintf("%.12s %s", o.commits[position], edits))
}

func (o *oracle) head() int { return len(o.commits) - 1 }

func (o *oracle) openAt(position int) []*plantedBug {
	return lists.Filter(o.planted, func(b *plantedBug) bool { return b.isAt(position) })
}

// variant runs a variant of a test at a position, and returns its failure or nil.
func (o *oracle) variant(seed uint64, position int) *recurrence.Identity {
	time.Sleep(200 * time.Millisecond)
	for _, i := range o.random.Perm(len(o.planted)) {
		bug := o.planted[i]
		isRevealed := uint64(i+1) == seed || !bug.failsOwnOnly
		if bug.isAt(position) && isRevealed && o.random.Float64() < 0.8 {
			return o.failureOf(bug)
		}
	}
	return nil
}

func (o *oracle) failureOf(bug *plantedBug) *recurrence.Identity {
	if o.random.Float64() < o.hidesMechanism {
		return &recurrence.Identity{Kind: "lost-write"}
	}
	return &recurrence.Identity{Kind: "lost-write", Mechanism: bug.mechanism}
}

// search stands for checker explore. Like that, it keeps only the first run of each kind of failure.
func (o *oracle) search(_ context.Context, _ string, order searchOrder) (*results.Exploration, error) {
	dir, err := rundir.NewTimeDirectory(o.runs, rundir.SearchesName, time.Now())
	e := &results.Exploration{Dir: dir, Verdict: "valid", Rotation: order.after.Next()}
	record := func(seed uint64, shown *recurrence.Identity) {
		e.Tests++
		e.Decided++
		if shown == nil {
			return
		}
		failure := results.Failure{Kind: shown.Kind, Mechanism: shown.Mechanism, Title: "Lost write", Tests: 1}
		if added := tally.CollectFailure(e, failure); added != nil {
			order.plan.Seed = seed
			run := o.writeRun(order.plan, "invalid")
			o.shownIn[string(run)] = *shown
			added.Report = run.Report()
			e.Verdict = "invalid"
			e.Latest = string(run)
		}
	}
	for range order.variants {
		record(order.plan.Seed, o.variant(order.plan.Seed, o.head()))
	}
	if order.variants > 0 {
		return e, err
	}
	record(0, nil)
	for _, i := range o.random.Perm(len(o.planted)) {
		if o.planted[i].isAt(o.head()) {
			record(uint64(i+1), o.failureOf(o.planted[i]))
		}
	}
	order.interim(e)
	if lists.All(e.Failures, order.after.HasReported) {
		time.Sleep(order.budget)
	}
	return e, err
}

func (o *oracle) bisect(ctx context.Context, _ call, options bisect.Options) (*bisect.Result, error) {
	plan, err := rundir.LoadPlan(options.Run.Plan())
	o.must(err)
	variant := func(commit string) *recurrence.Identity { return o.variant(plan.Seed, slices.Index(o.commits, commit)) }
	model := bisect.Model{Repository: o.dir, Shown: o.shownIn[string(options.Run)], Variant: variant}
	result, err := model.Bisect(ctx, options)
	if err == nil {
		fmt.Fprintf(&o.out, "the bisection has followed %+v: %s\n", result.Followed, result)
	}
	return result, err
}

// morning runs a night, checks its claims, and returns its headline and the positions of the commits that it names.
func (o *oracle) morning() (headline string, named []int) {
	o.t.Helper()
	o.out.Reset()
	night, _ := o.runNight(o.search, o.bisect)
	var summary strings.Builder
	o.must(reports.WriteSummary(&summary, night))
	o.story = append(o.story, night.Headline())
	isNamedIn := func(text, commit string) bool { return strings.Contains(text, commit[:12]+" change:") }
	refute := func(format string, args ...any) {
		o.t.Helper()
		o.t.Fatalf("%s\n%s\n%s\n%s", fmt.Sprintf(format, args...), strings.Join(o.story, "\n"), &summary, &o.out)
	}

	failures := night.Tests[0].Failures
	gone := lists.Filter(failures, func(f *results.NightFailure) bool { return f.State == results.FailureGone })
	if len(gone) > 0 && !strings.Contains(night.Headline(), "gone") {
		refute("the summary omits a failure that is gone")
	}
	for _, f := range gone {
		o.gone[f.Culprit] = true
	}
	for _, f := range lists.Filter(failures, (*results.NightFailure).WasSeen) {
		run := harness.Directory(filepath.Join(o.runs, f.Run.Path))
		facts, err := rundir.LoadFacts(run)
		o.must(err)
		shown := o.shownIn[string(run)]
		for position, commit := range o.commits {
			isNamed := isNamedIn(facts.Origin, commit) || f.Culprit == commit && isNamedIn(summary.String(), commit)
			if isNamed && !o.hasIntroduced(position, shown) {
				refute("%.12s is named for %+v", commit, shown)
			}
			if isNamed {
				named = append(named, position)
			}
		}
		if !f.IsFresh() && !o.hasLasted(slices.Index(o.commits, f.SinceCommit), shown) {
			refute("%+v is called still there", shown)
		}
	}
	slices.Sort(named)
	return night.Headline(), slices.Compact(named)
}

// hasIntroduced reports whether a commit may be named for a failure at the head. It must have added a bug that fails in
// that way. If that bug is fixed, another must have taken over without a gap, and without the nights having noticed.
func (o *oracle) hasIntroduced(position int, shown recurrence.Identity) bool {
	return slices.ContainsFunc(o.planted, func(bug *plantedBug) bool {
		isAlike := shown.Mechanism == "" || shown.Mechanism == bug.mechanism
		isHidden := !o.gone[o.commits[position]] && o.hasAlways(position, bug.mechanism)
		return bug.added == position && isAlike && (bug.fixed == 0 || isHidden)
	})
}

// hasLasted reports whether a failure at the head may be one from an earlier position.
func (o *oracle) hasLasted(position int, shown recurrence.Identity) bool {
	return slices.ContainsFunc(o.openAt(position), func(bug *plantedBug) bool {
		return bug.fixed == 0 || (shown.Mechanism == "" || shown.Mechanism == bug.mechanism) && o.hasAlways(position, bug.mechanism)
	})
}

// hasAlways reports whether every commit from a position on has a bug with a mechanism.
func (o *oracle) hasAlways(position int, mechanism string) bool {
	for ; position <= o.head(); position++ {
		if !slices.ContainsFunc(o.openAt(position), func(b *plantedBug) bool { return b.mechanism == mechanism }) {
			return false
		}
	}
	return true
}

func TestAFixAndANewBugWithTheSameSymptomOnOneDay(t *testing.T) {
	for name, c := range map[string]struct {
		// first is the bug of the commit 1, and day has the commits from 2 on.
		first, day string
		// headline begins the morning after that day, and named has the commits that it must name.
		headline string
		named    []int
	}{
		"the old test passes":     {"+a", "-, ., +b!, .", "1 failure: 1 new; 1 gone", []int{4}},
		"the new test fails too":  {"+a", "., -, +a!, ., ., .", "1 failure: 1 new; 1 gone", []int{4}},
		"both tests fail alike":   {"+a", "., ., -, +a, .", "1 failure: 1 new; 1 gone", []int{5}},
		"no mechanism is known":   {"+", "-, +, ., .", "1 failure: 1 new; 1 gone", []int{3}},
		"the fix comes second":    {"+a", "+b!, ., -", "1 failure: 1 new; 1 gone", []int{2}},
		"one commit":              {"+a", "., - +b!, .", "1 failure: 1 new; 1 gone", nil},
		"one commit, all alike":   {"+a", "., - +a!, .", "1 failure: 1 first seen; 1 gone", nil},
		"nothing is fixed":        {"+a", "., ., .", "1 failure: 1 still there.", []int{1}},
		"no night sees the first": {".", "+a, ., ., ., -, +a, .", "1 failure: 1 new.", []int{7}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newOracle(t, 1)
				o.morning()
				o.change(c.first)
				o.morning()
				for edits := range strings.SplitSeq(c.day, ",") {
					o.change(edits)
				}
				headline, named := o.morning()
				if !strings.HasPrefix(headline, c.headline) || c.named != nil && !slices.Equal(named, c.named) {
					t.Errorf("%q names the commits %v, want %q and %v\n%s", headline, named, c.headline, c.named, &o.out)
				}
				o.morning()
			})
		})
	}
}

func TestNoSequenceOfFixesAndBugsGetsAnInnocentCommitNamed(t *testing.T) {
	playSequences(t, 0, 4)
}

func TestManySequencesOfFixesAndBugs(t *testing.T) {
	testenv.Nightly(t)
	playSequences(t, 4, 200)
}

// playSequences plays five days of random commits for each seed in a range.
func playSequences(t *testing.T, first, end uint64) {
	failing, named := 0, 0
	for seed := first; seed < end; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newOracle(t, seed)
				o.hidesMechanism = []float64{0, 0.3, 0.6}[seed%3]
				o.morning()
				for range 5 {
					for range 1 + o.random.IntN(4) {
						o.change(o.randomEdits())
					}
					_, commits := o.morning()
					failing += min(len(o.openAt(o.head())), 1)
					named += min(len(commits), 1)
				}
			})
		})
	}
	// Nights that never name a commit would pass the checks above.
	t.Logf("%d of %d mornings with a bug have named a commit", named, failing)
	if 2*named < failing {
		t.Error("want at least half of them")
	}
}

// randomEdits returns the edits of a commit. It keeps at most two bugs open, so that fixes often leave none.
func (o *oracle) randomEdits() string {
	bug := "+" + []string{"a", "b", "c"}[o.random.IntN(3)] + []string{"", "!"}[o.random.IntN(2)]
	choices := [][]string{
		{".", bug, bug},
		{".", "-", "-", bug, "- " + bug},
		{".", "-", "-", "- " + bug},
	}[len(o.openAt(o.head()))]
	return choices[o.random.IntN(len(choices))]
}

func TestANightWithoutTimeForABisectionSaysWhatItDoesNotKnow(t *testing.T) {
	for day, want := range map[string]struct{ headline, commit string }{
		".":    {"1 failure: 1 still there.", "are not bisected yet"},
		"- +b": {"2 failures: 1 first seen, 1 not shown to be gone.", "no time was left"},
	} {
		synctest.Test(t, func(t *testing.T) {
			o := newOracle(t, 1)
			o.morning()
			o.change("+a")
			o.morning()
			o.change(day)
			o.budget = 15 * time.Second
			night, dir := o.runNight(o.search, o.bisect)
			if night.Headline() != want.headline {
				t.Errorf("after %q: got %q, want %q", day, night.Headline(), want.headline)
			}
			o.wantInFiles(dir, []string{pageFile, "summary.md"}, want.commit)
			o.budget = time.Hour
			o.morning()
		})
	}
}
