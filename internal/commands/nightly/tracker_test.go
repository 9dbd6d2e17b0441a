package nightly

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/commands/bisect"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/reports"
)

// buggy is a system in a repository, whose searches and bisections are simulated.
type buggy struct {
	t         *testing.T
	dir, runs string
	// bugs has the commit of each mechanism of failure that the system has. Its first word is the kind.
	bugs map[string]string
	// kindBySeed has the bug that each saved test shows.
	kindBySeed map[uint64]string
	// changeVariants changes the result of a series of variants. It may be nil.
	changeVariants func(*results.Exploration) error
	// isHidden keeps the searches from finding the bugs.
	isHidden bool
	// newestSuspect lets the bisections leave a range that ends with this commit.
	newestSuspect string
	// failedOf12 has the number of variants in a dozen that fail for each bug, if that is not 6.
	failedOf12 map[string]int
	// changeSearch changes the result of a search that is not of variants, before it is published. It may be nil.
	changeSearch func(*results.Exploration, searchOrder) error
	// whileSearching is called after a search has published its result so far. It may be nil.
	whileSearching func()
	// budget replaces the hour of a night, and bisectionTime is what each bisection takes.
	budget, bisectionTime time.Duration
	out                   strings.Builder
	// keptNights replaces the default of the matrix, unless it is 0.
	keptNights int
	// only replaces the name of the search with real processes as the pattern of the tests, unless it is empty.
	only string

	orders     []searchOrder
	bisections []bisect.Options
}

func newBuggy(t *testing.T) *buggy {
	for _, name := range []string{
		"GITHUB_BASE_REF", "GITHUB_REF_NAME", "CI_COMMIT_REF_NAME", "CI_MERGE_REQUEST_TARGET_BRANCH_NAME", "CHANGE_TARGET",
	} {
		t.Setenv(name, "")
	}
	b := &buggy{t: t, dir: t.TempDir(), runs: t.TempDir(), bugs: map[string]string{}, kindBySeed: map[uint64]string{}}
	b.must(os.CopyFS(b.dir, os.DirFS("../../../docs/examples/unchanged")))
	b.git("init", "-q", "-b", "main")
	b.commit()
	return b
}

func (b *buggy) must(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b *buggy) git(args ...string) string {
	b.t.Helper()
	git := exec.Command("git", append([]string{"-C", b.dir, "-c", "user.name=t", "-c", "user.email=t@example.org"}, args...)...)
	git.Env = append(os.Environ(), "GIT_CONFIG_GLOBAL="+os.DevNull)
	out, err := git.Output()
	b.must(err)
	return strings.TrimSpace(string(out))
}

func (b *buggy) commit() string {
	b.git("commit", "-q", "--allow-empty", "-m", "change")
	return b.git("rev-parse", "HEAD")
}

func (b *buggy) writeRun(plan harness.Plan, verdict string) harness.Directory {
	path, err := rundir.NewTimeDirectory(plan.Runs, plan.Name, time.Now())
	dir := harness.Directory(path)
	digest := rundir.Digest{Name: plan.Name, Seed: plan.Seed, Verdict: verdict, Faults: map[string]int{"kill": 1}}
	faults := checkers.Result{Verdict: checkers.Valid, Evidence: &checkers.FaultsEvidence{ByName: digest.Faults}}
	plan.Nemesis = []string{"none"} // so that it needs no schedule
	b.must(errors.Join(err, harness.SavePlan(&plan, dir.Plan()), rundir.SaveDigest(dir, digest), rundir.WriteJSON(dir.Facts(), rundir.Facts{}),
		os.WriteFile(dir.History(), nil, 0o644),
		rundir.WriteJSON(dir.Verdict(), rundir.Judgement{Verdict: verdict, Results: []checkers.Result{faults}})))
	return dir
}

// run passes, as the unchanged test of a failure does after most edits.
func (b *buggy) run(_ context.Context, plan harness.Plan, _ func() string) (results.NightRun, error) {
	return *loadRun(b.writeRun(plan, "valid")), nil
}

func (b *buggy) search(_ context.Context, _ string, order searchOrder) (*results.Exploration, error) {
	b.orders = append(b.orders, order)
	dir, err := rundir.NewTimeDirectory(b.runs, rundir.SearchesName, time.Now())
	b.must(err)
	e := &results.Exploration{Dir: dir, Verdict: "valid", Tests: 100, Decided: 100, Rotation: order.after.Next()}
	fail := func(kind string, seed uint64, tests int) {
		order.plan.Seed = seed
		b.kindBySeed[seed] = kind
		e.Verdict = "invalid"
		e.Latest = string(b.writeRun(order.plan, "invalid"))
		e.Failures = append(e.Failures, results.Failure{
			Kind: strings.Fields(kind)[0], Mechanism: kind, Title: "A " + kind, LikelyCause: "the cause of " + kind, Tests: tests,
			Report: harness.Directory(e.Latest).Report(),
		})
	}
	if order.variants == 0 {
		for _, kind := range slices.Sorted(maps.Keys(b.bugs)) {
			if !b.isHidden {
				fail(kind, uint64(len(b.kindBySeed)+1), 1)
			}
		}
		if b.changeSearch != nil {
			if err := b.changeSearch(e, order); err != nil {
				return nil, err
			}
		}
		order.interim(e)
		if b.whileSearching != nil {
			b.whileSearching()
		}
		if e.Decided > 0 && (!order.stops || lists.All(e.Failures, order.after.HasReported)) {
			time.Sleep(order.budget)
		}
		return e, nil
	}
	time.Sleep(order.shrink)
	e.Tests = order.variants
	e.Decided = order.variants
	if order.shard == (Shard{}) {
		return e, nil // The unchanged test passes, as it does after most edits.
	}
	if kind := b.kindBySeed[order.plan.Seed]; b.bugs[kind] != "" {
		failed, isSet := b.failedOf12[kind]
		if !isSet {
			failed = 6
		}
		if failed > 0 {
			fail(kind, order.plan.Seed, order.variants*failed/12)
		}
	}
	if b.changeVariants != nil {
		return e, b.changeVariants(e)
	}
	return e, nil
}

func (b *buggy) bisect(_ context.Context, _ call, o bisect.Options) (*bisect.Result, error) {
	var background bisect.Background
	b.must(rundir.ReadJSON(filepath.Join(string(o.Run), rundir.FailureFile), &background))
	result, err := b.answerBisection(o)
	result.Followed = results.Symptom(background.Followed)
	return result, err
}

func (b *buggy) answerBisection(o bisect.Options) (*bisect.Result, error) {
	b.bisections = append(b.bisections, o)
	time.Sleep(min(b.bisectionTime, o.Budget))
	if b.newestSuspect != "" {
		return &bisect.Result{
			Outcome: bisect.Range, Commits: []bisect.Commit{{Hash: b.newestSuspect}},
			Variants: map[string]results.VariantCounts{b.newestSuspect: {Failed: 1, Passed: 50}},
		}, nil
	}
	plan, err := rundir.LoadPlan(o.Run.Plan())
	commit := bisect.Commit{Hash: b.bugs[b.kindBySeed[plan.Seed]], Subject: "change"}
	if !strings.Contains(b.git("rev-list", o.Good+".."+o.Bad), commit.Hash) {
		return &bisect.Result{Outcome: bisect.Older, Evidence: "the good commit fails too"}, err
	}
	return &bisect.Result{
		Outcome: bisect.Found, Commits: []bisect.Commit{commit}, Evidence: "it fails 6 of 12", BadFailures: 6, GoodPasses: 30,
	}, err
}

// runNight runs the next night, for an hour unless b has another budget.
func (b *buggy) runNight(
	search func(context.Context, string, searchOrder) (*results.Exploration, error),
	bisection func(context.Context, call, bisect.Options) (*bisect.Result, error),
) (night *results.Night, dir string) {
	b.t.Helper()
	time.Sleep(23 * time.Hour)
	plan := harness.DefaultPlan()
	plan.System = filepath.Join(b.dir, "store.yaml")
	harness.ResolveSystem(&plan, "")
	matrix := Searches(plan.WithGiven(nil))
	matrix.Budget = cmp.Or(b.budget, time.Hour)
	matrix.Keep.Nights = cmp.Or(b.keptNights, matrix.Keep.Nights)
	night, dir, err := Run(b.t.Context(), Options{
		Matrix: matrix, Only: []string{cmp.Or(b.only, "store-explore")}, Runs: b.runs, Out: &b.out, Checker: "checker",
		Run: b.run, runSearch: search, runBisection: bisection,
	})
	b.must(err)
	return night, dir
}

// night runs the next night, and fails unless it has a headline.
func (b *buggy) night(headline string) (night *results.Night, dir string) {
	b.t.Helper()
	night, dir = b.runNight(b.search, b.bisect)
	status := harness.StatusInvalid
	if strings.Contains(headline, "no longer run") || strings.Contains(headline, "undecided") {
		status = harness.StatusUnknown
	} else if strings.HasPrefix(headline, "No test ran") {
		status = harness.StatusFailed
	} else if strings.HasPrefix(headline, "No failure") {
		status = harness.StatusValid
	}
	if night.Headline() != headline || night.Status != int(status) {
		b.t.Fatalf("status %d and %q, want %q", night.Status, night.Headline(), headline)
	}
	return night, dir
}

// wantInReports fails unless the page, the summary and the notification of a night all have some texts.
func (b *buggy) wantInReports(night *results.Night, texts ...string) {
	b.t.Helper()
	for _, write := range []func(io.Writer, *results.Night) error{
		reports.WriteHTML[*results.Night], reports.WriteSummary[*results.Night], reports.WriteMessage[*results.Night],
	} {
		var report strings.Builder
		b.must(write(&report, night))
		for _, text := range texts {
			if !strings.Contains(strings.ToLower(report.String()), text) {
				b.t.Errorf("%q is missing in:\n%s", text, report.String()[max(0, report.Len()-3000):])
			}
		}
	}
}

// withOneFailure runs a test after two nights, of which the second has found a crash.
func withOneFailure(t *testing.T, name string, test func(b *buggy, dir string)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			b := newBuggy(t)
			b.night("No failure.")
			b.bugs["crash"] = b.commit()
			_, dir := b.night("1 failure: 1 new.")
			test(b, dir)
		})
	})
}

func TestEachFailureIsNewStillThereOrGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBuggy(t)
		clean, _ := b.night("No failure.")
		b.bugs["crash"] = b.commit()
		head := b.commit()
		first, _ := b.night("1 failure: 1 new.")
		b.wantInReports(first, "a crash", "the cause of crash", b.bugs["crash"][:12], "run --config")
		if o := b.bisections[0]; o.Good != clean.Tests[0].Commit || o.Bad != head {
			t.Errorf("the bisection had the options %+v", o)
		}
		if first.Spent != time.Hour {
			t.Errorf("the night has used %s of its hour", first.Spent)
		}

		b.bugs["loss"] = b.commit()
		second, _ := b.night("2 failures: 1 new, 1 still there.")
		if old := second.Tests[0].Failures[0]; !old.Since.Equal(first.Started) || old.SinceCommit != head ||
			old.Culprit != b.bugs["crash"] || old.Followed != b.bugs["loss"] {
			t.Errorf("the old failure is %+v", old)
		}

		delete(b.bugs, "crash")
		third, _ := b.night("1 failure: 1 still there; 1 gone.")
		b.wantInReports(third, "still there", "gone")
		delete(b.bugs, "loss")
		b.night("No failure; 1 gone.")
		last, _ := b.night("No failure.")
		if searches := last.Tests[0].Rotation.Searches; searches != 8 {
			t.Errorf("six nights have continued each other for %d searches", searches)
		}
	})
}

func TestAFailureIsNotGoneWithoutEnoughTestsThatPass(t *testing.T) {
	for name, change := range map[string]func(*results.Exploration) error{
		"the variants cannot run":  func(*results.Exploration) error { return errors.New("no build") },
		"they are undecided":       func(e *results.Exploration) error { e.Decided = 0; return nil },
		"too few fit":              func(e *results.Exploration) error { e.Decided = 3; return nil },
		"no fault takes effect":    func(e *results.Exploration) error { e.Calm = e.Decided; return nil },
		"known bugs end them":      func(e *results.Exploration) error { e.KnownTests = e.Decided; return nil },
		"the harness fails in one": func(e *results.Exploration) error { e.Failed = 1; return nil },
		"one has a doubtful end":   func(e *results.Exploration) error { e.Obstacle.Reason = "overload"; return nil },
	} {
		withOneFailure(t, name, func(b *buggy, _ string) {
			clear(b.bugs)
			b.changeVariants = change
			b.night("1 failure: 1 not shown to be gone.")
			b.changeVariants = nil
			b.night("No failure; 1 gone.")
		})
	}
	withOneFailure(t, "the search finds it", func(b *buggy, _ string) {
		b.changeVariants = func(e *results.Exploration) error { e.Failures = nil; return nil }
		b.night("1 failure: 1 still there.")
	})
	withOneFailure(t, "only its variants find it", func(b *buggy, _ string) {
		b.isHidden = true
		b.night("1 failure: 1 still there.")
	})
}

func TestThePassesOfSeveralNightsAddUpWithDifferentSeeds(t *testing.T) {
	withOneFailure(t, "slow", func(b *buggy, _ string) {
		clear(b.bugs)
		b.orders = nil
		b.changeVariants = func(e *results.Exploration) error { e.Decided = 9; return nil }
		b.night("1 failure: 1 not shown to be gone.")
		night, _ := b.night("No failure; 1 gone.")
		if f := night.Tests[0].Failures[0]; f.Passed != 20 || b.orders[1].shard == b.orders[4].shard {
			t.Errorf("%d tests have passed, in the series %v and %v", f.Passed, b.orders[0].shard, b.orders[3].shard)
		}
	})
}

func TestAFailureThatCannotBeJudgedIsDroppedAndNotGone(t *testing.T) {
	withOneFailure(t, "its test no longer fits the system file", func(b *buggy, dir string) {
		clear(b.bugs)
		editRecord(b, dir, func(n *results.Night) { n.Tests[0].Failures[0].Test.Plan = "settings: [removed=1]" })
		for range maxIdleNights - 1 {
			b.night("1 failure: 1 not shown to be gone.")
		}
		b.night("No failure; 1 dropped.")
	})
	withOneFailure(t, "the user has accepted it", func(b *buggy, _ string) {
		clear(b.bugs)
		b.changeVariants = func(e *results.Exploration) error {
			e.Known = []known.Count{{Kind: "crash", Count: 1}}
			return nil
		}
		b.night("No failure; 1 dropped.")
	})
}

func TestTheSymptomsOfOneBugAreOneFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBuggy(t)
		b.bugs = map[string]string{"loss": "old", "stale": "old"}
		b.changeVariants = func(e *results.Exploration) error {
			other := e.Failures[0]
			other.Kind = map[string]string{"loss": "stale", "stale": "loss"}[other.Kind]
			other.Mechanism = other.Kind
			e.Failures = append(e.Failures, other)
			return nil
		}
		b.night("1 failure: 1 first seen.")
		b.night("1 failure: 1 still there.")
	})
	withOneFailure(t, "two bugs of one night", func(b *buggy, _ string) {
		b.bugs["loss"] = b.commit()
		b.bugs["stale"] = b.bugs["loss"]
		b.bugs["stall"] = b.commit()
		b.night("3 failures: 2 new, 1 still there.")
	})
}

func editRecord(b *buggy, dir string, edit func(*results.Night)) {
	var night results.Night
	b.must(rundir.ReadJSON(filepath.Join(dir, recordFile), &night))
	edit(&night)
	b.must(writeRecord(dir, &night))
}

func TestANightWithABadRecordRunsAndSaysThatItCannotCompare(t *testing.T) {
	editAll := func(edit func(*results.Night)) func(*buggy, string) {
		return func(b *buggy, dir string) {
			dirs, _ := filepath.Glob(filepath.Join(dir, "..", "*"))
			for _, each := range dirs {
				editRecord(b, each, edit)
			}
		}
	}
	for reason, damage := range map[string]func(b *buggy, dir string){
		"no record":       func(b *buggy, dir string) { b.must(os.RemoveAll(filepath.Dir(dir))) },
		"cut off":         func(b *buggy, dir string) { b.must(os.Truncate(filepath.Join(dir, recordFile), 500)) },
		"another branch":  func(b *buggy, _ string) { b.git("switch", "-q", "-c", "other") },
		"another release": editAll(func(n *results.Night) { n.Format = 0 }),
		"damaged": func(b *buggy, dir string) {
			editRecord(b, dir, func(n *results.Night) { n.Tests[0].Failures[0] = nil })
		},
	} {
		withOneFailure(t, reason, func(b *buggy, dir string) {
			damage(b, dir)
			b.must(os.RemoveAll(filepath.Join(b.dir, ".git", "refs", "heads"))) // so that no bisection shows its age
			night, _ := b.night("1 failure: 1 first seen.")
			b.wantInReports(night, "cannot compare", reason)
			if night, _ = b.night("1 failure: 1 still there."); night.Tests[0].Uncompared != "" {
				t.Errorf("the night after it cannot compare, because %s", night.Tests[0].Uncompared)
			}
		})
	}
	withOneFailure(t, "another version keeps the failures", func(b *buggy, dir string) {
		editRecord(b, dir, func(n *results.Night) { n.Capsize = "v0.1.0" })
		night, _ := b.night("1 failure: 1 still there.")
		b.wantInReports(night, "cannot compare", "another release")
	})
}

func TestAPullRequestReadsTheRecordButLeavesNoTraceInIt(t *testing.T) {
	withOneFailure(t, "pull request", func(b *buggy, _ string) {
		b.git("switch", "-q", "-c", "fix")
		b.t.Setenv("GITHUB_BASE_REF", "main")
		notes := Recognize(b.runs, &results.Exploration{Failures: []results.Failure{{Kind: "crash"}, {Kind: "loss"}}})
		if len(notes) != 1 {
			t.Errorf("of an old and a new failure it recognizes %q", notes)
		}
		onMain := b.bugs
		b.bugs = map[string]string{"loss": b.commit()}
		b.night("1 failure: 1 new; 1 gone.")
		b.git("switch", "-q", "main")
		b.t.Setenv("GITHUB_BASE_REF", "")
		b.bugs = onMain
		b.night("1 failure: 1 still there.")
	})
}

func TestAFailureSurvivesAConcurrentNightAndAKilledOne(t *testing.T) {
	for name, overlaps := range map[string]bool{"concurrent": true, "killed": false} {
		withOneFailure(t, name, func(b *buggy, dir string) {
			var night results.Night
			b.must(rundir.ReadJSON(filepath.Join(dir, recordFile), &night))
			if overlaps {
				night.Started = night.Started.Add(time.Minute)
				night.Tests[0].Failures = nil
			} else {
				night.Started = night.Ended.Add(time.Minute)
				night.Ended = time.Time{}
				night.Tests[0].Outcome = results.NotRun
				night.Tests[0].Failures[0].State = results.FailureUndecided
			}
			later, err := rundir.NewTimeDirectory(b.runs, nightsDir, night.Started)
			b.must(errors.Join(err, writeRecord(later, &night)))
			b.night("1 failure: 1 still there.")
		})
	}
}

func TestTheNextNightContinuesABisectionThatHasLeftARange(t *testing.T) {
	withOneFailure(t, "range", func(b *buggy, _ string) {
		good := b.bugs["crash"]
		b.bugs["loss"] = b.commit()
		b.newestSuspect = b.commit()
		b.commit()
		if night, _ := b.night("2 failures: 1 new, 1 still there."); night.Tests[0].Failures[1].Culprit != "" {
			t.Error("a commit of a range is named")
		}
		bad := b.newestSuspect
		b.newestSuspect = ""
		night, _ := b.night("2 failures: 2 still there.")
		last := b.bisections[len(b.bisections)-1]
		if last.Good != good || last.Bad != bad ||
			night.Tests[0].Failures[1].Culprit != b.bugs["loss"] {
			t.Errorf("bisections: %+v", b.bisections)
		}
	})
}

func TestTheVariantsOfTwoNightsAddUpUnlessTheSystemFileHasChanged(t *testing.T) {
	for addition, want := range map[string]int{"": 50, "# changed\n": 0} {
		withOneFailure(t, strconv.Itoa(want), func(b *buggy, _ string) {
			b.bugs["loss"] = b.commit()
			b.newestSuspect = b.commit()
			b.night("2 failures: 1 new, 1 still there.")
			path := filepath.Join(b.dir, "store.yaml")
			text, err := os.ReadFile(path)
			b.must(errors.Join(err, os.WriteFile(path, append(text, addition...), 0o644)))
			b.night("2 failures: 2 still there.")
			var background bisect.Background
			run := b.bisections[len(b.bisections)-1].Run
			b.must(rundir.ReadJSON(filepath.Join(string(run), rundir.FailureFile), &background))
			if got := background.Variants[b.newestSuspect].Passed; got != want {
				b.t.Errorf("the second bisection begins with %d passes, want %d", got, want)
			}
		})
	}
}

func TestAnotherCauseOfAnOldKindIsNewOnlyWithACommitOfItsOwn(t *testing.T) {
	withOneFailure(t, "causes", func(b *buggy, _ string) {
		b.bugs["crash at a start"] = b.bugs["crash"]
		b.night("1 failure: 1 still there.")
		b.bugs["crash in a snapshot"] = b.commit()
		b.night("2 failures: 1 new, 1 still there.")
	})
}

func TestAStaleReadBesideALostWriteIsNewOnlyWithACommitOfItsOwn(t *testing.T) {
	withOneFailure(t, "without commits", func(b *buggy, _ string) {
		b.newestSuspect = b.commit()
		b.bugs["lost-write"] = b.newestSuspect
		b.bugs["stale-read"] = b.newestSuspect
		b.night("2 failures: 1 new, 1 still there.")
	})
	withOneFailure(t, "with two commits", func(b *buggy, _ string) {
		b.bugs["lost-write"] = b.commit()
		b.bugs["stale-read"] = b.commit()
		b.night("3 failures: 2 new, 1 still there.")
	})
}

func TestOnlyVariantsWithNewSeedsMeasureASingleRun(t *testing.T) {
	withOneFailure(t, "single run", func(b *buggy, _ string) {
		order := b.orders[len(b.orders)-1]
		j := &job{
			Matrix: newMatrix("matrix"), Runs: b.runs, Checker: "checker", Out: io.Discard, runSearch: b.search,
			tests: []Test{{Plan: order.plan, Expect: results.ExpectValid}}, dir: b.t.TempDir(),
			record: &results.Night{Tests: make([]results.NightTest, 1)},
		}
		found := failureOfSearch(results.Failure{Kind: "crash", Report: b.writeRun(order.plan, "invalid").Report()})
		for _, j.IsWorker = range []bool{true, false} {
			j.record.Tests[0].Failures = nil
			k := j.newTracker(0)
			k.note(found)
			k.sampleAll(b.t.Context(), time.Now().Add(time.Minute))
			if j.IsWorker && found.Tried > 0 {
				b.t.Error("a worker has run variants")
			}
		}
		args := b.orders[len(b.orders)-1].arguments()
		if found.Tried != sampleVariants || !slices.Contains(args, "--new-seeds") {
			b.t.Errorf("%d of %d variants have failed, with %q", found.Failed, found.Tried, args)
		}
	})
}

func TestAFailureWhoseSearchHasDisappearedMakesOneNightUnknown(t *testing.T) {
	withOneFailure(t, "not in virtual time", func(b *buggy, dir string) {
		clear(b.bugs)
		editRecord(b, dir, func(n *results.Night) {
			n.Tests[0].Name += "-virtual"
			n.Tests[0].Cluster = "virtual"
		})
		file := filepath.Join(b.dir, "store.yaml")
		system, err := os.ReadFile(file)
		b.must(err)
		b.must(os.WriteFile(file, bytes.Replace(system, []byte("\npackage:"), []byte("\nimage: a:1\n#"), 1), 0o644))
		night, _ := b.night("No failure; 1 failed test no longer run.")
		b.wantInReports(night, "is gone, because the system cannot run in virtual time")
		var brief strings.Builder
		b.must(reports.WriteBrief(&brief, night, false))
		if !strings.Contains(brief.String(), "store-explore-virtual") {
			b.t.Errorf("the reason is missing in:\n%s", &brief)
		}
		b.night("No failure.")
	})
}

func TestADamagedNightIsRemovedInItsTurn(t *testing.T) {
	withOneFailure(t, "damaged", func(b *buggy, dir string) {
		b.must(os.Truncate(filepath.Join(dir, recordFile), 500))
		clear(b.bugs)
		b.keptNights = 2
		for _, isKept := range []bool{true, false} {
			b.night("No failure.")
			if _, err := os.Stat(dir); (err == nil) != isKept {
				b.t.Errorf("is kept: want %t, got %v", isKept, err)
			}
		}
	})
}
