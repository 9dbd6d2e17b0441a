package followup

import (
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
	"github.com/capsize-raft/capsize/internal/search/trial"
)

func TestAFailureIsNewOrAnOpenBugOnlyIfTheReleaseShowsIt(t *testing.T) {
	judged := func(verdict checkers.Verdict, met ...known.Count) *trial.Outcome {
		judged := []checkers.Result{{Checker: "linearizable", Verdict: verdict}}
		return &trial.Outcome{Judgement: &rundir.Judgement{Results: judged, Known: met}, Run: new(results.Run)}
	}
	passed := judged(checkers.Valid)
	metKnownFinding := judged(checkers.Valid, known.Count{Count: 1})
	variants := func(all, inCopy, inRelease int) recurrence.Comparison {
		return recurrence.Comparison{
			Repeated: 1,
			Copy:     recurrence.Counts{Failed: inCopy, Passed: all - inCopy},
			Release:  recurrence.Counts{Failed: inRelease, Passed: all - inRelease},
		}
	}
	shared := recurrence.Comparison{Repeated: 1, Shared: 1}
	for name, c := range map[string]struct {
		origin                     origin
		wantText                   string
		wantViolation, wantOpenBug bool
	}{
		"the release fails the same test": {
			origin:        origin{Comparison: shared},
			wantText:      "fails the same test in the same way, so this bug is not new",
			wantViolation: true,
		},
		"an entry excuses the release in the same test": {
			origin:      origin{Comparison: shared, excused: 1},
			wantText:    "whose hook is lost",
			wantOpenBug: true,
		},
		"only the working copy fails variants": {
			origin:        origin{Comparison: variants(7, 7, 0), same: passed},
			wantText:      "so this bug is new",
			wantViolation: true,
		},
		"only the working copy fails variants, after a known finding": {
			origin:        origin{Comparison: variants(7, 7, 0), same: metKnownFinding},
			wantText:      "so this bug is new",
			wantViolation: true,
		},
		"the release fails a variant without an excuse": {
			origin:        origin{Comparison: variants(20, 2, 1), same: passed},
			wantText:      "probably not new",
			wantViolation: true,
		},
		"the release is excused about as often as the working copy fails": {
			origin:      origin{Comparison: variants(9, 4, 3), same: passed, excused: 3},
			wantText:    "is not new: it is",
			wantOpenBug: true,
		},
		"the working copy fails more often than maxOpenBugRatio allows": {
			origin:   origin{Comparison: variants(20, 9, 3), same: passed, excused: 3},
			wantText: "undecided",
		},
		"the release is excused in fewer than minSharedVariants": {
			origin:   origin{Comparison: variants(20, 1, 1), same: passed, excused: 1},
			wantText: "undecided",
		},
		"the working copy fails a single variant": {
			origin:   origin{Comparison: variants(20, 1, 0), same: metKnownFinding},
			wantText: "too few failures, so it is undecided",
		},
		"no variant has run": {
			origin:   origin{Comparison: variants(0, 0, 0), same: judged(checkers.Unknown)},
			wantText: "no time for variants",
		},
		"the release has another violation": {
			origin:   origin{Comparison: variants(20, 0, 0), same: judged(checkers.Invalid)},
			wantText: "in another way",
		},
	} {
		t.Run(name, func(t *testing.T) {
			if got := c.origin.String(); !strings.Contains(got, c.wantText) {
				t.Errorf("the text is %q, want %q in it", got, c.wantText)
			}
			if got := c.origin.isViolation(); got != c.wantViolation {
				t.Errorf("isViolation() = %t, want %t", got, c.wantViolation)
			}
			if got := c.origin.isOpenBug(); got != c.wantOpenBug {
				t.Errorf("isOpenBug() = %t, want %t", got, c.wantOpenBug)
			}
		})
	}
}

func TestOnlyAnEntryWhoseHookIsLostIsUnrecognized(t *testing.T) {
	// The build has lost the hook "misplaced", and the run has lost "panicked". The hook "placed" works, and an outage
	// has none. The other lost check belongs to no entry.
	entries := known.List{{Cause: "misplaced"}, {Cause: "panicked"}, {Cause: "placed"}, {Kind: known.Outage}}
	counts := lists.Map(entries, func(e known.Entry) known.Count { return known.Count{Entry: e} })
	panicked := histories.Event{Process: histories.Observer, F: known.LossEvent, Key: "panicked"}
	o := &trial.Outcome{
		Judgement: &rundir.Judgement{Known: counts},
		Facts:     rundir.Facts{Program: &rundir.Program{LostChecks: []string{"misplaced", "membership (I15)"}}},
		Run:       &results.Run{History: []histories.Event{panicked}},
	}
	if got, want := o.UnrecognizedEntries(), entries[:2]; !slices.Equal(got, want) {
		t.Errorf("the unrecognized entries are %v, want %v", got, want)
	}
}

// builder is a runner that can build every release but one.
type builder struct {
	subjecttest.Runner
	broken string
	asked  []string
}

func (b *builder) Describe(_ context.Context, plan plans.Plan, _ io.Writer) (d trial.Description, err error) {
	b.asked = append(b.asked, plan.SystemVersion)
	if plan.SystemVersion == b.broken {
		err = errors.New("no such module")
	}
	return d, err
}

func TestNoOtherReleaseStandsInForThatOfTheWorkingCopy(t *testing.T) {
	const own = "v1.5.0"
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module github.com/hashicorp/raft\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range []string{"init", "-c user.name=a -c user.email=a@example.test commit --allow-empty -m a", "tag " + own} {
		if output, err := exec.Command("git", append([]string{"-C", dir}, strings.Fields(args)...)...).CombinedOutput(); err != nil {
			t.Fatalf("git %s: %v: %s", args, err, output)
		}
	}
	for _, broken := range []string{own, "v1.6.0"} {
		plan := plans.Default()
		plan.System = "hashicorp-raft"
		b := &builder{broken: broken}
		release := Release{Runner: b, Plan: plan, Copy: &workcopy.State{Checkout: dir, Directory: dir}, Console: NewConsole(nil, false)}
		_, err := release.build(t.Context())
		if !slices.Equal(b.asked, []string{own}) || (err != nil) != (broken == own) || err != nil && !strings.Contains(err.Error(), own) {
			t.Errorf("%s cannot be built, and the search has tried %q: %v", broken, b.asked, err)
		}
	}
}
