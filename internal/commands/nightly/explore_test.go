package nightly

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/reports"
)

// withCleanNight runs a test after a night without a failure.
func withCleanNight(t *testing.T, name string, test func(b *buggy)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			b := newBuggy(t)
			b.night("No failure.")
			test(b)
		})
	})
}

// wantInFiles fails unless some files of a directory all have some texts.
func (b *buggy) wantInFiles(dir string, names []string, texts ...string) {
	b.t.Helper()
	for _, name := range names {
		content, err := os.ReadFile(filepath.Join(dir, name))
		b.must(err)
		for _, text := range texts {
			if !strings.Contains(string(content), text) {
				b.t.Errorf("%q is missing in %s:\n%s", text, name, content[max(0, len(content)-3000):])
			}
		}
	}
}

func TestAFailureIsPublishedWhileItsSearchRunsAndSurvivesAKill(t *testing.T) {
	withCleanNight(t, "killed", func(b *buggy) {
		b.bugs["crash"] = b.commit()
		var killed []byte
		b.whileSearching = func() {
			dirs, _ := filepath.Glob(filepath.Join(b.runs, nightsDir, "*"))
			b.wantInFiles(dirs[1], []string{recordFile, pageFile, "summary.md", "junit.xml"}, "A crash")
			b.wantInFiles(dirs[1], []string{"junit.xml"}, `failures="1"`)
			if !strings.Contains(b.out.String(), "new: A crash") {
				b.t.Errorf("the terminal has only:\n%s", &b.out)
			}
			killed, _ = os.ReadFile(filepath.Join(dirs[1], recordFile))
			b.whileSearching = nil
		}
		_, dir := b.night("1 failure: 1 new.")
		b.must(os.WriteFile(filepath.Join(dir, recordFile), killed, 0o644))
		b.commit()
		b.isHidden = true
		if night, _ := b.night("1 failure: 1 still there."); night.Tests[0].Failures[0].Culprit != b.bugs["crash"] {
			b.t.Errorf("the failure is %+v", night.Tests[0].Failures[0])
		}
	})
}

func TestTheSummaryOfANightHasEveryLineOfItsSearch(t *testing.T) {
	withCleanNight(t, "lines", func(b *buggy) {
		var own strings.Builder
		b.changeSearch = func(e *results.Exploration, _ searchOrder) error {
			e.Decided = 61
			e.Headline = "No violation in 100 tests"
			e.LostChecks = []string{"votes"}
			e.Warnings = []string{"a node was slow"}
			e.Notes = []string{"a hook does not compile"}
			e.Rules = results.Checklist{{Name: "one-vote", Result: results.RuleNotReached, NotTried: true}}
			e.Undecided = []results.Undecided{{Reason: "leaders", Tests: 39, Example: "no leader in the log"}}
			return reports.WriteSummary(&own, e)
		}
		_, dir := b.night("No failure; 1 lost check.")
		b.wantInFiles(dir, []string{pageFile, "summary.md"}, "hooks for votes", "a node was slow", "does not compile",
			"61 decided", "one-vote", "no leader in the log")
		shared, _, _ := strings.Cut(own.String(), "Page of the search")
		b.wantInFiles(dir, []string{"summary.md"}, strings.Split(shared, "\n")[1:]...)
	})
	withCleanNight(t, "a search cannot run", func(b *buggy) {
		b.bugs["crash"] = b.commit()
		b.changeSearch = func(_ *results.Exploration, order searchOrder) error {
			if len(order.after.Reported) > 0 {
				return errors.New("the disk is full")
			}
			return nil
		}
		_, dir := b.night("1 failure: 1 new.")
		b.wantInFiles(dir, []string{pageFile, "summary.md"}, "the disk is full")
	})
}

func TestAFailureIsNotGoneWhileItsCheckIsLost(t *testing.T) {
	for kind, headline := range map[string]string{
		"two-leaders": "1 failure: 1 not shown to be gone.", "stale-read": "No failure; 1 gone.",
	} {
		withCleanNight(t, kind, func(b *buggy) {
			b.bugs[kind] = b.commit()
			b.night("1 failure: 1 new.")
			clear(b.bugs)
			b.changeVariants = func(e *results.Exploration) error { e.LostChecks = []string{"invariants"}; return nil }
			b.night(headline)
		})
	}
}

func TestAnUndecidedFailureIsKeptAndTriedAgain(t *testing.T) {
	suspect := func(b *buggy) (since time.Time) {
		b.bugs["two-leaders"] = b.commit()
		doubt := func(e *results.Exploration) error {
			for _, f := range e.Failures {
				f.Doubt = "the release had no time"
				e.Suspects = append(e.Suspects, f)
			}
			e.Failures = nil
			e.Verdict = "unknown"
			return nil
		}
		b.changeVariants = doubt
		b.changeSearch = func(e *results.Exploration, _ searchOrder) error { return doubt(e) }
		night, dir := b.night("No test passed; 1 undecided failure; 1 search undecided.")
		b.wantInFiles(dir, []string{pageFile, "summary.md"}, "A two-leaders", "the release had no time")
		b.changeVariants = nil
		b.changeSearch = nil
		b.isHidden = true
		b.commit()
		return night.Started
	}
	withCleanNight(t, "it is a bug", func(b *buggy) {
		since := suspect(b)
		night, _ := b.night("1 failure: 1 new.")
		if f := night.Tests[0].Failures[0]; f.Culprit != b.bugs["two-leaders"] || !f.Since.Equal(since) {
			b.t.Errorf("the failure is %+v", f)
		}
	})
	withCleanNight(t, "it is an open bug", func(b *buggy) {
		suspect(b)
		clear(b.bugs)
		b.changeVariants = func(e *results.Exploration) error {
			e.Known = []known.Count{{Kind: "two-leaders", Count: 1}}
			return nil
		}
		b.night("No failure.")
	})
}

func TestABugThatIsFoundLateGetsItsCommit(t *testing.T) {
	for name, c := range map[string]struct {
		missed    int
		isChanged bool
	}{"two nights late": {2, true}, "at the same commit": {1, false}, "five nights late": {5, true}} {
		withCleanNight(t, name, func(b *buggy) {
			b.bugs["crash"] = b.commit()
			b.isHidden = true
			for range c.missed {
				b.night("No failure.")
				if c.isChanged {
					b.commit()
				}
			}
			b.isHidden = false
			night, _ := b.night("1 failure: 1 new.")
			if f := night.Tests[0].Failures[0]; f.Culprit != b.bugs["crash"] || len(b.bisections) > 4 {
				b.t.Errorf("the bisections %+v have given %+v", b.bisections, f)
			}
			b.wantInFiles(filepath.Join(b.runs, night.Tests[0].Failures[0].Run.Path), []string{"run.json"},
				b.bugs["crash"][:12]+" change: it fails 6 of 12")
		})
	}
	for name, isTagged := range map[string]bool{"since the release": true, "without a release": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newBuggy(t)
				if isTagged {
					b.git("tag", "v1.0.0")
				}
				b.bugs["crash"] = b.commit()
				b.isHidden = true
				b.night("No failure.")
				b.commit()
				b.isHidden = false
				// Each bisection uses up its night, so the way back takes two.
				b.bisectionTime = 2 * time.Hour
				b.night("1 failure: 1 new.")
				night, _ := b.night("1 failure: 1 still there.")
				f := night.Tests[0].Failures[0]
				if (f.Culprit == b.bugs["crash"]) != isTagged || strings.Contains(f.Origin, "an older commit") == isTagged {
					t.Errorf("the failure is %+v", f)
				}
			})
		})
	}
}

func TestALateSymptomOfAnOpenBugIsNotNew(t *testing.T) {
	withOneFailure(t, "late", func(b *buggy, _ string) {
		b.commit()
		b.bugs["two-leaders"] = b.bugs["crash"]
		night, _ := b.night("1 failure: 1 still there.")
		b.wantInReports(night, "a two-leaders")
	})
}

func TestABugIsNotNewAgainWhenTheOtherSearchFindsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newBuggy(t)
		b.budget = 10 * time.Minute
		b.only = "*"
		b.night("No failure.")
		b.only = "*-virtual"
		b.bugs["crash"] = b.commit()
		b.night("1 failure: 1 new.")
		b.only = "*"
		b.bugs["loss"] = b.commit()
		b.out.Reset()
		night, _ := b.night("2 failures: 1 new, 1 still there.")
		for _, f := range slices.Concat(night.Tests[0].Failures, night.Tests[1].Failures) {
			if f.IsFresh() != (f.Culprit == b.bugs["loss"]) {
				t.Errorf("%q of the commit %q is %s", f.Title, f.Culprit, f.State)
			}
		}
		if printed := b.out.String(); strings.Contains(printed, "new: A crash") || !strings.Contains(printed, "new: A loss") {
			t.Errorf("only the loss is new:\n%s", printed)
		}
	})
}

func TestARareFailureWithoutACommitIsNotCalledNewBesideAnEarlierOne(t *testing.T) {
	for state, failed := range map[string]int{"first seen": 1, "new": 6} {
		withOneFailure(t, state, func(b *buggy, _ string) {
			b.newestSuspect = b.commit()
			b.bugs["loss"] = b.newestSuspect
			b.failedOf12 = map[string]int{"loss": failed}
			b.night("2 failures: 1 " + state + ", 1 still there.")
		})
	}
}

func TestJoinedFailuresKeepTheMostFrequentTestAndTheWorstSymptom(t *testing.T) {
	for frequent, rare := range map[string]string{"lost-write": "stale-read", "stale-read": "lost-write"} {
		withCleanNight(t, frequent, func(b *buggy) {
			b.bugs[rare] = b.commit()
			b.bugs[frequent] = b.bugs[rare]
			b.failedOf12 = map[string]int{rare: 0, frequent: 12}
			b.changeSearch = func(e *results.Exploration, _ searchOrder) error {
				for i := range e.Failures {
					e.Failures[i].Mechanism = "an unsaved vote"
				}
				return nil
			}
			night, dir := b.night("1 failure: 1 new.")
			f := night.Tests[0].Failures[0]
			bisected, err := rundir.LoadPlan(b.bisections[0].Run.Plan())
			if f.Title != "A lost-write" || f.Failed != 12 || err != nil || b.kindBySeed[bisected.Seed] != frequent {
				b.t.Errorf("the failure is %+v, and %s was bisected (%v)", f, b.kindBySeed[bisected.Seed], err)
			}
			b.wantInFiles(dir, []string{"summary.md"}, "New: A lost-write", "also: A stale-read")
			b.wantInFiles(string(b.bisections[0].Run), []string{rundir.FailureFile}, "lost-write", "stale-read")
		})
	}
}

func TestAShortNightBisectsFirstAndKeepsItsBudget(t *testing.T) {
	for name, failed := range map[string]int{"frequent": 9, "rare": 1} {
		withCleanNight(t, name, func(b *buggy) {
			b.bugs["crash"] = b.commit()
			b.failedOf12 = map[string]int{"crash": failed}
			b.budget = 150 * time.Second
			b.bisectionTime = 100 * time.Second
			b.out.Reset()
			night, _ := b.night("1 failure: 1 new.")
			before, _, _ := strings.Cut(b.out.String(), "bisecting since")
			if b.bisections[0].Budget < b.bisectionTime || night.Spent > b.budget*5/4 || strings.Contains(before, "shrinking") {
				b.t.Errorf("the night has taken %s:\n%s", night.Spent, &b.out)
			}
		})
	}
}

func TestOnlyAShortNightWithNewCommitsKeepsTimeForABisection(t *testing.T) {
	for name, c := range map[string]struct {
		budget, wantSearch time.Duration
		hasCommit          bool
	}{
		"a short night with a commit": {budget: 6 * time.Minute, hasCommit: true, wantSearch: 5 * time.Minute},
		"a short night without one":   {budget: 6 * time.Minute, wantSearch: 6 * time.Minute},
		"a long night with a commit":  {budget: time.Hour, hasCommit: true, wantSearch: time.Hour},
	} {
		withCleanNight(t, name, func(b *buggy) {
			if c.hasCommit {
				b.commit()
			}
			b.budget, b.orders = c.budget, nil
			b.night("No failure.")
			if got := b.orders[0].budget; got != c.wantSearch {
				b.t.Errorf("the search has %s, want %s", got, c.wantSearch)
			}
		})
	}
}

func TestAClusterThatNoLongerStartsIsAFailureOnlyIfTheEarlierCodeStarts(t *testing.T) {
	for headline, isCommitted := range map[string]bool{"1 failure: 1 new.": true, "No test ran; 1 harness failure.": false} {
		withCleanNight(t, headline, func(b *buggy) {
			guilty := b.commit()
			b.bugs["start"] = map[bool]string{true: guilty, false: "the machine"}[isCommitted]
			b.isHidden = true
			b.changeSearch = func(e *results.Exploration, order searchOrder) error {
				b.kindBySeed[order.plan.Seed] = "start"
				dir := b.writeRun(order.plan, "harness failed")
				*e = results.Exploration{Dir: e.Dir, Latest: string(dir), Verdict: "harness failed", Tests: 1}
				problems := []rundir.Problem{{Kind: rundir.NodeFailed, Text: "n1 exited in its bootstrap"}}
				return rundir.WriteJSON(dir.Verdict(), rundir.Judgement{Verdict: e.Verdict, Failures: problems})
			}
			night, dir := b.night(headline)
			if isCommitted {
				b.wantInReports(night, guilty[:12], "exited in its bootstrap")
			} else {
				b.wantInFiles(dir, []string{"summary.md"}, "does not start either")
			}
		})
	}
}
