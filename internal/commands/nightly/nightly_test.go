package nightly

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

// world simulates runs with the verdicts that a test wants.
type world struct {
	t       *testing.T
	runs    string
	verdict func(plan harness.Plan, nth int) string // nth run of the plan's name, from 1

	mu    sync.Mutex
	count map[string]int
	now   int
	most  int // runs at a time
	plans []harness.Plan
}

func newWorld(t *testing.T, verdict func(plan harness.Plan, nth int) string) *world {
	return &world{t: t, runs: t.TempDir(), verdict: verdict, count: make(map[string]int)}
}

func always(verdict string) func(harness.Plan, int) string {
	return func(harness.Plan, int) string { return verdict }
}

// run takes the time limit of the plan, and writes the files of a run directory that nightly runs read.
func (w *world) run(ctx context.Context, plan harness.Plan, _ func() string) (results.NightRun, error) {
	w.mu.Lock()
	w.count[plan.Name]++
	nth := w.count[plan.Name]
	w.now++
	w.most = max(w.most, w.now)
	w.plans = append(w.plans, plan)
	w.mu.Unlock()
	began := time.Now()
	select {
	case <-ctx.Done():
	case <-time.After(plan.TimeLimit):
	}
	w.mu.Lock()
	w.now--
	w.mu.Unlock()
	verdict := w.verdict(plan, nth)
	if verdict == "nothing" {
		return results.NightRun{}, errors.New("no port is free")
	}
	dir, err := rundir.NewTimeDirectory(plan.Runs, plan.Name, began)
	if err != nil {
		return results.NightRun{}, err
	}
	id := filepath.Base(filepath.Dir(dir)) + filepath.Base(dir)
	for _, name := range []string{"schedule.yaml", "history.jsonl", "report.html"} {
		if err := os.WriteFile(filepath.Join(dir, name), bytes.Repeat([]byte("x"), 1000), 0o600); err != nil {
			return results.NightRun{}, err
		}
	}
	effective := map[string]int{"kill": 1}
	if plan.Nemesis[0] == "maintenance" { // our node has none
		effective = nil
	}
	err = rundir.Facts{ID: id, Started: began}.Save(harness.Directory(dir))
	return results.NightRun{Path: plan.Name + "/" + filepath.Base(dir),
		ID: id, Name: plan.Name, Started: began, Seed: plan.Seed, Verdict: verdict, By: []string{"linearizability"}, Faults: effective, PerSec: 1000}, err
}

func (w *world) night(ctx context.Context, text string, change ...func(*Options)) (*results.Night, string) {
	w.t.Helper()
	o := Options{Matrix: parsed(w.t, text), Runs: w.runs, Seed: 20261217, Parallel: 1, Run: w.run, Out: new(bytes.Buffer)}
	for _, c := range change {
		c(&o)
	}
	night, dir, err := Run(ctx, o)
	if err != nil {
		w.t.Fatal(err)
	}
	return night, dir
}

// fullOutput fails when the result of a test is written to it.
type fullOutput struct{ full *atomic.Bool }

func (f fullOutput) Write(text []byte) (int, error) {
	if f.full.Load() {
		return 0, errors.New("the disk is full")
	}
	return len(text), nil
}

func TestAViolationCountsInSpiteOfALaterError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var full atomic.Bool
		w := newWorld(t, func(harness.Plan, int) string {
			full.Store(true)
			return "invalid"
		})
		o := Options{Matrix: parsed(t, "tests: [{faults: [kill]}]"), Runs: w.runs, Parallel: 1, Run: w.run, Out: fullOutput{&full}}
		night, _, err := Run(t.Context(), o)
		if err == nil || night == nil || night.Status != int(harness.StatusInvalid) {
			t.Errorf("%+v, %v", night, err)
		}
	})
}

func parsed(t *testing.T, text string) *Matrix {
	t.Helper()
	m, err := Parse("matrix.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return m
}

// only returns the test of a nightly run that has one.
func only(t *testing.T, n *results.Night) *results.NightTest {
	t.Helper()
	if len(n.Tests) != 1 {
		t.Fatalf("%d tests", len(n.Tests))
	}
	return &n.Tests[0]
}

const oneTest = "tests: [{systems: [raftnode], faults: [none]}]\n"

func TestAFailureIsRepeatedWithItsSeedAndSchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, func(plan harness.Plan, nth int) string {
			if strings.HasSuffix(plan.Name, results.Again) && nth%2 == 0 {
				return "valid"
			}
			return "invalid"
		})
		n, _ := w.night(t.Context(), oneTest)
		if test := only(t, n); test.Outcome != results.Invalid || test.Rate() != "3 of 5" || n.Status != 1 {
			t.Errorf("%s, again %s, status %d", test.Outcome, test.Rate(), n.Status)
		}
		for _, plan := range w.plans[1:] {
			if plan.Seed != w.plans[0].Seed || !strings.HasSuffix(plan.Schedule, "/raftnode-register-none/"+filepath.Base(filepath.Dir(plan.Schedule))+"/schedule.yaml") {
				t.Errorf("repeated with seed %d and schedule %q", plan.Seed, plan.Schedule)
			}
		}
	})
}

func TestAFailureOfTheHarnessIsRetried(t *testing.T) {
	for name, c := range map[string]struct {
		verdicts []string
		want     results.Outcome
		status   int
		failed   int
	}{
		"once":             {[]string{"harness failed", "valid"}, results.Valid, 0, 1},
		"before it began":  {[]string{"nothing", "valid"}, results.Valid, 0, 1},
		"twice":            {[]string{"harness failed", "nothing"}, results.Failed, 3, 2},
		"then a violation": {[]string{"harness failed", "invalid"}, results.Invalid, 1, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, func(_ harness.Plan, nth int) string { return c.verdicts[min(nth, len(c.verdicts))-1] })
				n, _ := w.night(t.Context(), "repeat: 0\n"+oneTest)
				if test := only(t, n); test.Outcome != c.want || len(test.Failed) != c.failed || n.Status != c.status {
					t.Errorf("%s after %d failures, status %d", test.Outcome, len(test.Failed), n.Status)
				}
			})
		})
	}
}

func TestARunWithoutItsFaultsIsNotValid(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, always("valid"))
		n, _ := w.night(t.Context(), "tests: [{systems: [raftnode], faults: [maintenance]}]")
		if test := only(t, n); test.Outcome != results.Calm || n.Status != 2 {
			t.Errorf("%s, status %d of a nightly run without other tests", test.Outcome, n.Status)
		}
		n, _ = w.night(t.Context(), "tests: [{systems: [raftnode], faults: [maintenance, none]}]")
		if n.Status != 0 {
			t.Errorf("with a valid test: status %d", n.Status)
		}
	})
}

func TestAMissingSystemIsReportedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, always("valid"))
		asked := 0
		n, _ := w.night(t.Context(), "tests: [{systems: [raftnode, etcd], faults: [none, kill, pause]}]", func(o *Options) {
			o.Prepare = func(_ context.Context, plan *harness.Plan) error {
				if asked++; plan.System == "etcd" {
					return errors.New("find etcd: no such program")
				}
				return nil
			}
		})
		if asked != 2 || len(w.plans) != 3 || n.Status != 3 || len(n.Notes) != 1 || !strings.Contains(n.Notes[0], "find etcd") {
			t.Errorf("asked %d times, %d runs, status %d, %q", asked, len(w.plans), n.Status, n.Notes)
		}
	})
}

func TestAQuarantineExpires(t *testing.T) {
	for until, want := range map[string]int{"2000-01-01": 0, "1999-12-31": 1} { // it is the first of January 2000
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, always("invalid"))
			n, dir := w.night(t.Context(), oneTest+"quarantine: [{tests: 'raftnode-*', until: "+until+", issue: 'https://example.org/1'}]\n")
			if test := only(t, n); n.Status != want || test.Outcome != results.Invalid || (len(test.Again) == 0) != (want == 0) {
				t.Errorf("until %s: status %d, %s, repeated %d times", until, n.Status, test.Outcome, len(test.Again))
			}
			page, err := os.ReadFile(filepath.Join(dir, pageFile))
			if err != nil || strings.Contains(string(page), "still fails") != (want == 1) {
				t.Errorf("until %s: %v: the page does not name what expired", until, err)
			}
		})
	}
}

func TestAKnownBugIsSearchedWithOtherSeeds(t *testing.T) {
	const known = "tests: [{systems: [raftnode], faults: [none], expect: invalid, within: 3m}]\n"
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, func(_ harness.Plan, nth int) string {
			return map[bool]string{true: "invalid", false: "valid"}[nth == 3]
		})
		if n, _ := w.night(t.Context(), known); only(t, n).Outcome != results.Foreseen || n.Status != 0 || w.plans[2].Seed != w.plans[0].Seed+2 {
			t.Errorf("%s, status %d after %d runs", n.Tests[0].Outcome, n.Status, len(w.plans))
		}
		w = newWorld(t, always("valid"))
		if n, _ := w.night(t.Context(), known); only(t, n).Outcome != results.Missed || n.Status != 1 || len(w.plans) < 5 {
			t.Errorf("%s, status %d after %d runs", n.Tests[0].Outcome, n.Status, len(w.plans))
		}
	})
}

const many = "budget: 5m\ntests: [{systems: [raftnode], workloads: [register, queue, set, bank], faults: [none, kill], repetitions: 2}]\n"

func TestNoRunExceedsTheBudget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, always("valid"))
		began := time.Now()
		n, _ := w.night(t.Context(), many, func(o *Options) { o.Parallel = 1 })
		if took := time.Since(began); took > 5*time.Minute || n.Ran() != 9 || len(n.Tests) != 16 || n.Status != 0 {
			t.Errorf("%d of %d tests in %s, status %d", n.Ran(), len(n.Tests), took, n.Status)
		}
		w = newWorld(t, always("valid"))
		if n, _ = w.night(t.Context(), many, func(o *Options) { o.Parallel = 3 }); n.Ran() != 16 || w.most != 3 {
			t.Errorf("%d tests, %d at a time", n.Ran(), w.most)
		}
	})
}

func TestAnInterruptedNightlyRunIsReportedAndCanBeResumed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, always("valid"))
		ctx, stop := context.WithTimeout(t.Context(), 100*time.Second)
		defer stop()
		n, dir := w.night(ctx, many)
		if n.Ran() != 3 || n.Status != 2 || len(n.Notes) != 1 {
			t.Errorf("%d tests, status %d, %q", n.Ran(), n.Status, n.Notes)
		}
		for _, name := range []string{pageFile, recordFile, "junit.xml", "summary.md"} {
			if !files.Exists(filepath.Join(dir, name)) {
				t.Errorf("no %s", name)
			}
		}
		first := n.Tests[0].Run.Path
		n, second := w.night(t.Context(), many, func(o *Options) { o.Resume, o.Seed = true, 1 })
		if second != dir || n.Seed != 20261217 || n.Ran() != 9 || n.Tests[0].Run.Path != first || n.Status != 0 {
			t.Errorf("in %s with seed %d: %d tests, status %d", second, n.Seed, n.Ran(), n.Status)
		}
	})
}

func TestOnlyAnInterruptedNightlyRunWithTheSameMatrixCanBeResumed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, always("valid"))
		resume := func() string {
			_, _, err := Run(t.Context(), Options{Matrix: parsed(t, "budget: 1h\n"+many[len("budget: 5m\n"):]), Runs: w.runs, Resume: true, Run: w.run, Out: io.Discard})
			return fmt.Sprint(err)
		}
		if err := resume(); !strings.Contains(err, "has no nightly run") {
			t.Error(err)
		}
		w.night(t.Context(), many, func(o *Options) { o.Only = []string{"*-kill"} })
		w.night(t.Context(), many, func(o *Options) { o.Only = []string{"*-none"}; o.Matrix.Budget = 65 * time.Second })
		if err := resume(); err != "<nil>" {
			t.Error(err)
		}
		if err := resume(); !strings.Contains(err, "has run all its tests") {
			t.Error(err)
		}
		for _, plan := range w.plans[8:] {
			if !strings.HasSuffix(plan.Name, "-none") {
				t.Errorf("%s does not match --only", plan.Name)
			}
		}
	})
}

// killed simulates a nightly run that was killed during its only test. The run itself ended with a verdict.
func (w *world) killed() *results.NightRun {
	w.t.Helper()
	var record []byte // during the run
	n, dir := w.night(w.t.Context(), "repeat: 0\n"+oneTest, func(o *Options) {
		o.Run = func(ctx context.Context, plan harness.Plan, newID func() string) (run results.NightRun, err error) {
			if record, err = os.ReadFile(filepath.Join(w.runs, nightsDir, "20000101T000000Z", recordFile)); err != nil {
				w.t.Error(err)
			}
			return w.run(ctx, plan, newID)
		}
	})
	run := n.Tests[0].Run
	digest, err := json.Marshal(run.Digest)
	if err != nil {
		w.t.Fatal(err)
	}
	for path, data := range map[string][]byte{filepath.Join(dir, recordFile): record, filepath.Join(w.runs, run.Path, "digest.json"): digest} {
		if err := os.WriteFile(path, data, 0o600); err != nil {
			w.t.Fatal(err)
		}
	}
	return run
}

func TestTheSummaryOfANightIsNotValidBeforeItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, always("valid"))
		path := filepath.Join(w.runs, nightsDir, "20000101T000000Z", "summary.md")
		wantSign := func(sign string) {
			if summary, err := os.ReadFile(path); !bytes.HasPrefix(summary, []byte("## "+sign)) {
				t.Errorf("the summary is %q (%v), want the sign %s", summary, err, sign)
			}
		}
		w.night(t.Context(), many, func(o *Options) {
			o.Run = func(ctx context.Context, plan harness.Plan, newID func() string) (results.NightRun, error) {
				wantSign("?")
				return w.run(ctx, plan, newID)
			}
		})
		wantSign("✓")
	})
}

func TestAViolationFoundAfterAKillIsNotLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, func(_ harness.Plan, nth int) string {
			if nth == 1 {
				return "invalid"
			}
			return "valid"
		})
		run := w.killed()
		time.Sleep(time.Minute)
		n, _ := w.night(t.Context(), "repeat: 0\n"+oneTest, func(o *Options) { o.Resume = true })
		if test := only(t, n); n.Status != 1 || test.Run == nil || test.Run.Path != run.Path {
			t.Errorf("status %d, %+v; want the run %s that was invalid", n.Status, test, run.Path)
		}
	})
}

func TestTheRunsOfAKilledNightlyRunAreCleanedUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, always("valid"))
		run := w.killed()
		time.Sleep(8 * day)
		if w.night(t.Context(), oneTest); w.whole(run) || !w.reported(run) {
			t.Error("the run of a killed nightly run was not trimmed")
		}
	})
}

func TestAFailureIsNewOnlyOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, always("valid"))
		w.night(t.Context(), oneTest)
		w.verdict = always("invalid")
		for _, fresh := range []bool{true, false} {
			time.Sleep(24 * time.Hour)
			n, _ := w.night(t.Context(), oneTest)
			if test := only(t, n); test.New() != fresh {
				t.Errorf("new: %v after %v", test.New(), test.Before)
			}
		}
	})
}

func TestASlowdownIsReportedAfterTwoNightlyRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const speed = "tests: [{systems: [raftnode], faults: [none], repetitions: 5}]\n"
		w := newWorld(t, always("valid"))
		factor := 1.0
		slowed := func(o *Options) {
			o.Run = func(ctx context.Context, plan harness.Plan, newID func() string) (results.NightRun, error) {
				run, err := w.run(ctx, plan, newID)
				run.PerSec *= factor
				return run, err
			}
		}
		for range 7 {
			if n, _ := w.night(t.Context(), speed, slowed); len(n.Worse) > 0 {
				t.Errorf("%+v", n.Worse)
			}
			time.Sleep(24 * time.Hour)
		}
		factor = 0.4
		if n, _ := w.night(t.Context(), speed, slowed, func(o *Options) { o.Parallel = 2 }); len(n.Worse) > 0 {
			t.Errorf("compared with nightly runs of another parallelism: %+v", n.Worse)
		}
		if n, _ := w.night(t.Context(), speed, slowed); len(n.Worse) > 0 {
			t.Errorf("reported after a single slow nightly run: %+v", n.Worse)
		}
		time.Sleep(24 * time.Hour)
		if n, _ := w.night(t.Context(), speed, slowed); len(n.Worse) != 1 || n.Status != 0 {
			t.Errorf("after two: %+v, status %d", n.Worse, n.Status)
		}
	})
}

func TestTheSeedDeterminesTheOrder(t *testing.T) {
	m := parsed(t, many)
	names := func(seed uint64) string {
		tests, _, err := Tests(m, nil, seed)
		if err != nil {
			t.Fatal(err)
		}
		var text string
		for _, test := range tests {
			text += fmt.Sprint(test.Name, test.Nth, test.Plan.Seed, " ")
		}
		return text
	}
	if first := names(1); first != names(1) || first == names(2) {
		t.Error("the order does not follow from the seed")
	}
}

func TestTheProgressOfANightShowsNoObviousSecret(t *testing.T) {
	failed := results.NightTest{Name: "mine", Outcome: results.Failed, Why: "install: login --password swordfish"}
	line := progressLine(&results.Night{Tests: []results.NightTest{failed}}, &failed)
	if !strings.Contains(line, "install: login") || strings.Contains(line, "swordfish") {
		t.Error(line)
	}
}
