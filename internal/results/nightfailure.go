package results

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
)

// NightFailure is a bug that a test of a nightly run has found, in this night or in an earlier one. Each night passes
// it on to the next, until it is gone or dropped.
type NightFailure struct {
	State FailureState `json:"state" mask:"-"`
	// Why is the reason of the states [FailureUndecided] and [FailureDropped].
	Why         string    `json:"why,omitempty"`
	Title       string    `json:"title"`
	LikelyCause string    `json:"likelyCause,omitempty"`
	LookAt      string    `json:"lookAt,omitempty"` // a sentence that names the code of its likely cause
	Symptoms    []Symptom `json:"symptoms"`
	// Also has the titles of further symptoms. The title of the failure is that of its worst one, which comes first.
	Also []string `json:"also,omitempty"`
	// Release says whether the release fails the same test, if a night has compared them.
	Release string `json:"release,omitempty"`
	// Run is a run of this night that shows it, or else one with its test. It is nil if there was none.
	Run *NightRun `json:"run,omitempty"`
	// Tonight is the symptom of Run. If it is zero, that is the first of Symptoms.
	Tonight Symptom `json:"tonight,omitzero"`

	// Since and SinceCommit are the start and the commit of the night that first found it.
	Since       time.Time `json:"since"`
	SinceCommit string    `json:"sinceCommit,omitempty" mask:"-"`
	// Good is the commit since which it is bisected: that of the night before, or an older one if that fails too. It is
	// empty once Origin is final.
	Good string `json:"good,omitempty" mask:"-"`
	// Bad is the oldest commit that is known to fail, where the next of its Bisections begins.
	Bad        string `json:"bad,omitempty" mask:"-"`
	Bisections int    `json:"bisections,omitempty"`
	// Variants has what those bisections have run on each commit. The next one adds to them if its test, its symptoms
	// and its system file still have the checksum VariantsOf.
	Variants   map[string]VariantCounts `json:"variants,omitempty" mask:"-"`
	VariantsOf string                   `json:"variantsOf,omitempty" mask:"-"`
	// Origin says which commit has introduced it, with the evidence, or why that is unknown. Culprit is that commit.
	Origin  string `json:"origin,omitempty"`
	Culprit string `json:"culprit,omitempty" mask:"-"`
	// Traced has the symptoms that bisections have followed to Culprit. Without a culprit, it has the one that Variants
	// count. The other symptoms were joined on weaker grounds, and may come from other commits.
	Traced []Symptom `json:"traced,omitempty"`
	// Followed is the commit up to which it is known to have failed without interruption.
	Followed string `json:"followed,omitempty" mask:"-"`

	// Failed of Tried variants of its test have shown it while it was there.
	Failed int `json:"failed"`
	Tried  int `json:"tried"`
	// Passed is the number of its tests that have passed since it was last seen, in PassedNights nights.
	Passed       int `json:"passed,omitempty"`
	PassedNights int `json:"passedNights,omitempty"`
	// IdleNights is the number of nights in a row in which no repetition of its test was decided.
	IdleNights int       `json:"idleNights,omitempty"`
	Test       SavedTest `json:"test" mask:"-"`
}

// VariantCounts says how the variants of a failed test have ended with one commit. A variant is inconclusive if it has
// failed in another way, or has decided nothing. It is also similar if it has a symptom of the failure.
type VariantCounts struct {
	Failed       int `json:"failed"`
	Passed       int `json:"passed"`
	Inconclusive int `json:"inconclusive,omitempty"`
	Similar      int `json:"similar,omitempty"`
}

// FailureState is what a night has found out about a failure.
type FailureState string

// These are the states of a failure.
const (
	FailureNew       FailureState = "new"
	FailureFirstSeen FailureState = "first seen" // found for the first time, but it may be an older bug
	FailureRemains   FailureState = "still there"
	FailureUndecided FailureState = "not shown to be gone" // it did not occur, but too few of its tests have passed
	FailureGone      FailureState = "gone"
	FailureDropped   FailureState = "dropped"   // nothing shows that it is gone, but later nights ignore it
	FailureSuspected FailureState = "undecided" // a violation that a search could neither count nor excuse
)

// Symptom is one way in which a bug shows.
type Symptom struct {
	Kind string `json:"kind" mask:"-"`
	// Exit has the words of the log with which a node exited, without numbers.
	Exit      string `json:"exit,omitempty"`
	Mechanism string `json:"mechanism,omitempty" mask:"-"`
}

// Symptom returns the way in which the failure of a search has shown.
func (f Failure) Symptom() Symptom {
	symptom := Symptom{Kind: f.Kind, Mechanism: f.Mechanism}
	// The searches of earlier releases have saved an exit with every kind of failure.
	if known.IsCrash(f.Kind) {
		symptom.Exit = f.Cause
	}
	return symptom
}

// resembles reports whether two symptoms may be of one bug.
func (s Symptom) resembles(other Symptom) bool {
	return recurrence.Identity(s).MayShareBug(recurrence.Identity(other))
}

// looksLike reports whether a reader would call two symptoms the same, whatever their likely causes are.
func (s Symptom) looksLike(other Symptom) bool {
	return recurrence.Identity(s).Matches(recurrence.Identity(other))
}

// SavedTest is the test of a failure, without what belongs to the machine or the checkout of its night.
type SavedTest struct {
	Plan     string `json:"plan,omitempty"`     // in YAML; empty if the test could not be saved
	Schedule string `json:"schedule,omitempty"` // in YAML
	// HasFaults is true if a fault took effect in the failed run.
	HasFaults bool `json:"hasFaults,omitempty"`
	// Known has the entries of the known findings that did not accept the failure.
	Known []string `json:"known,omitempty"`
	// LostChecks names the checks whose hooks were already lost in the failed run.
	LostChecks []string `json:"lostChecks,omitempty"`
	// Findings has the violations of the failed run, so that a later night can tell whether a new entry accepts them.
	Findings []SavedFinding `json:"findings,omitempty"`
	// Series counts the series of variants that have run, because each has seeds of its own.
	Series int `json:"series,omitempty"`
}

// SavedFinding is what an entry of the known findings must match to accept a violation.
type SavedFinding struct {
	Kind       string `json:"kind"`
	Title      string `json:"title"`
	Text       string `json:"text"`
	IsLiveness bool   `json:"liveness,omitempty"`
}

// IsOpen reports whether the failure fails its night.
func (f *NightFailure) IsOpen() bool { return f.State != FailureGone && f.State != FailureDropped }

// IsFresh reports whether this night is the first that has found the failure.
func (f *NightFailure) IsFresh() bool { return f.State == FailureNew || f.State == FailureFirstSeen }

// WasSeen reports whether a test of this night has shown the failure.
func (f *NightFailure) WasSeen() bool { return f.IsFresh() || f.State == FailureRemains }

// Resembles reports whether two failures share a symptom.
func (f *NightFailure) Resembles(other *NightFailure) bool {
	return slices.ContainsFunc(f.Symptoms, func(a Symptom) bool {
		return slices.ContainsFunc(other.Symptoms, a.resembles)
	})
}

// Shown returns the symptom of the run of the failure.
func (f *NightFailure) Shown() Symptom { return cmp.Or(f.Tonight, f.Symptoms[0]) }

// Explains reports whether the failure has a commit, to which a bisection has followed a symptom like this one.
func (f *NightFailure) Explains(s Symptom) bool {
	return f.Culprit != "" && slices.ContainsFunc(f.Traced, s.resembles)
}

// Admits reports whether the run or the test of another failure can stand for this one, without making its commit
// untrue.
func (f *NightFailure) Admits(other *NightFailure) bool {
	return f.Culprit == "" || f.Culprit == other.Culprit || f.Explains(other.Shown())
}

// OriginAt says where the failure comes from, as far as that is known for the night of the commit head.
func (f *NightFailure) OriginAt(head string) string {
	switch {
	case f.Culprit == "" || !f.WasSeen():
		return f.Origin
	case len(f.Traced) > 0 && !f.Explains(f.Shown()):
		return "no commit is named, because it has failed in another way than when it was bisected"
	case f.Followed != "" && head != "" && f.Followed != head:
		return fmt.Sprintf("%s; the commits after %.12s are not bisected yet, so they may have replaced it by a bug "+
			"that looks the same", f.Origin, f.Followed)
	}
	return f.Origin
}

// Join adds the symptoms of another failure of the same bug. If one is worse, it becomes the one that is shown, unless
// the commit of f does not explain it.
func (f *NightFailure) Join(other *NightFailure) {
	first, second := *f, *other
	if recurrence.Identity(other.Symptoms[0]).IsWorseThan(recurrence.Identity(f.Symptoms[0])) && f.Admits(other) {
		first, second = second, first
	}
	if f.Culprit != "" && f.Culprit == other.Culprit {
		isUntraced := func(s Symptom) bool { return !slices.Contains(f.Traced, s) }
		f.Traced = slices.Concat(f.Traced, lists.Filter(other.Traced, isUntraced))
	}
	f.Title = first.Title
	f.LikelyCause = first.LikelyCause
	f.LookAt = first.LookAt
	f.Run, f.Tonight = first.Run, first.Tonight
	if first.Run == nil {
		f.Run, f.Tonight = second.Run, second.Shown()
	}
	f.Also = slices.Concat(first.Also, second.Also)
	if !slices.ContainsFunc(first.Symptoms, second.Symptoms[0].looksLike) && second.Title != first.Title {
		f.Also = append(f.Also, second.Title)
	}
	f.Also = lists.Union(f.Also, nil)
	isFurther := func(s Symptom) bool { return !slices.Contains(first.Symptoms, s) }
	f.Symptoms = slices.Concat(first.Symptoms, lists.Filter(second.Symptoms, isFurther))
}

// ChangedTitle returns the title of the run in which this night has seen an old failure again, unless it has the
// symptom of the failure's title. One bug can fail in several ways, and the summary links to that run.
func (f *NightFailure) ChangedTitle() string {
	if f.State != FailureRemains || f.Run == nil || f.Shown().looksLike(f.Symptoms[0]) {
		return ""
	}
	return f.Run.Title
}

// HasOpenFailure reports whether the test has a failure that is neither gone nor dropped.
func (t *NightTest) HasOpenFailure() bool {
	return slices.ContainsFunc(t.Failures, (*NightFailure).IsOpen)
}

// HasUndecidedFailure reports whether this night has seen one of the test's suspects, so that it cannot be valid.
func (t *NightTest) HasUndecidedFailure() bool {
	return slices.ContainsFunc(t.Suspects, func(f *NightFailure) bool { return f.Run != nil })
}
