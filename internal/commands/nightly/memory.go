package nightly

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	text "github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/results"
)

// This file passes what a test knows from one night to the next. The record of each night has all of it, and no night
// changes the record of another, so concurrent and killed nights cannot damage what an earlier one has written.

// recordFormat must change when a release can no longer continue from the records of earlier ones.
const recordFormat = 1

// targetBranch returns the branch into which the pull request of this CI job is to be merged, or "" if it has none.
func targetBranch() string {
	return cmp.Or(
		os.Getenv("GITHUB_BASE_REF"), os.Getenv("CI_MERGE_REQUEST_TARGET_BRANCH_NAME"), os.Getenv("CHANGE_TARGET"))
}

// describeSource adds the commit and the branch of the test's system to its record. A pull request has the branch of
// its target, because it is compared with the nights of that branch.
func describeSource(record *results.NightTest, head workcopy.Head) {
	record.Commit = head.Commit
	record.Modified = head.Modified
	record.Branch = cmp.Or(targetBranch(), os.Getenv("GITHUB_REF_NAME"), os.Getenv("CI_COMMIT_REF_NAME"), head.Branch)
}

// earlierTest is a test in the record of an earlier night.
type earlierTest struct {
	*results.NightTest
	night storedNight
}

// earlierTests returns the records of a test in the nights that were no pull requests, the latest last.
func earlierTests(nights []storedNight, t *results.NightTest) []earlierTest {
	var found []earlierTest
	for _, night := range nights {
		i := slices.IndexFunc(night.Tests, func(other results.NightTest) bool { return other.Title() == t.Title() })
		if i >= 0 && !night.PullRequest {
			found = append(found, earlierTest{&night.Tests[i], night})
		}
	}
	return found
}

// inherit gives a test the open failures and the rotation of its last night, and says why it cannot be compared with
// that night, if so. damaged has the names of the nights whose records are unreadable, the latest last. It returns
// the commits of the earlier nights, the latest first.
func inherit(t *results.NightTest, nights []storedNight, damaged []string, capsize string) (commits []string) {
	all := earlierTests(nights, t)
	usable := lists.Filter(all, func(e earlierTest) bool { return e.night.Format == recordFormat && e.Branch == t.Branch })
	lastName := ""
	switch {
	case len(usable) > 0:
		last := usable[len(usable)-1]
		lastName = last.night.name
		t.Failures = openFailures(usable)
		t.Suspects = copyFailures(last.Suspects)
		for _, f := range t.Suspects {
			f.Run = nil
		}
		t.Rotation = last.Rotation
		t.LastCommit = last.LastCommit
		t.Uncompared = last.Uncompared
		if last.Outcome == results.Valid || last.Outcome == results.Invalid {
			t.LastCommit = last.Commit
			t.Uncompared = ""
		}
		if last.night.Capsize != capsize {
			t.Uncompared = "the last night ran another release of Capsize, " + last.night.Capsize
		}
	case len(all) == 0:
		t.Uncompared = "there is no record of an earlier night"
	case all[len(all)-1].night.Format != recordFormat:
		t.Uncompared = "the record is from another release of Capsize"
	default:
		t.Uncompared = "the record is from another branch, " + cmp.Or(all[len(all)-1].Branch, "a detached HEAD")
	}
	if len(damaged) > 0 && damaged[len(damaged)-1] > lastName {
		t.Uncompared = fmt.Sprintf("the record of the night %s is cut off or damaged", damaged[len(damaged)-1])
	}
	for _, e := range slices.Backward(usable) {
		if e.Commit != "" && !slices.Contains(commits, e.Commit) {
			commits = append(commits, e.Commit)
		}
	}
	return commits
}

// openFailures returns copies of the failures that the last of some nights has left open, as they are before their
// repetition. It adds what the nights that ran at the same time have found, because the last one could not know that.
func openFailures(earlier []earlierTest) []*results.NightFailure {
	last := earlier[len(earlier)-1]
	failures := lists.Filter(last.Failures, (*results.NightFailure).IsOpen)
	for _, other := range earlier[:len(earlier)-1] {
		if !other.night.Started.Add(other.night.Spent).After(last.night.Started) {
			continue
		}
		for _, f := range other.Failures {
			if f.IsFresh() && !slices.ContainsFunc(failures, f.Resembles) {
				failures = append(failures, f)
			}
		}
	}
	failures = copyFailures(failures)
	for _, f := range failures {
		f.State = results.FailureUndecided
		f.Why = "this night has not repeated its test"
		f.Run = nil
		f.Tonight = results.Symptom{}
		// The records of earlier releases have neither of these fields.
		f.Followed = cmp.Or(f.Followed, f.SinceCommit)
		if f.Culprit != "" && len(f.Traced) == 0 {
			f.Traced = []results.Symptom{f.Symptoms[0]}
		}
	}
	return failures
}

// goneFailures returns the failures that some nights have found to be gone, by their systems.
func goneFailures(nights []storedNight) map[string][]*results.NightFailure {
	gone := make(map[string][]*results.NightFailure)
	for _, night := range nights {
		for _, t := range night.Tests {
			if !night.PullRequest {
				gone[t.System] = append(gone[t.System], lists.Filter(t.Failures, isGone)...)
			}
		}
	}
	return gone
}

func isGone(f *results.NightFailure) bool { return f.State == results.FailureGone }

// copyFailures returns failures that can be changed without an effect on the given ones.
func copyFailures(failures []*results.NightFailure) []*results.NightFailure {
	return lists.Map(failures, func(f *results.NightFailure) *results.NightFailure {
		copied := *f
		copied.Symptoms = slices.Clone(f.Symptoms)
		return &copied
	})
}

// orphans returns a sentence for each test that has an open failure since the last night with the same selection of
// tests, but that this night lacks, as after a system file was renamed. The failure would otherwise vanish unnoticed.
func (j *job) orphans(nights []storedNight) (sentences []string) {
	alike := lists.Filter(nights, func(n storedNight) bool {
		return !n.PullRequest && n.Matrix == j.record.Matrix && slices.Equal(n.Only, j.Only)
	})
	if len(alike) == 0 || j.record.Shard != "" {
		return nil
	}
	for _, old := range alike[len(alike)-1].Tests {
		remains := slices.ContainsFunc(j.record.Tests, func(t results.NightTest) bool { return t.Title() == old.Title() })
		records := earlierTests(nights, &old)
		if last := records[len(records)-1]; !remains && last.HasOpenFailure() && !last.Quarantined() {
			sentences = append(sentences, fmt.Sprintf("Nothing shows that the failure in %s is gone, because %s.",
				old.Title(), j.whyMissing(&old)))
		}
	}
	return sentences
}

// whyMissing says why this night lacks a test of an earlier one.
func (j *job) whyMissing(old *results.NightTest) string {
	if searched := j.Matrix.searched; searched != nil && old.Cluster == plans.Virtual {
		if _, err := searched.virtualPlan(); err != nil {
			return "the system cannot run in virtual time: " + text.Short(mask.Lines(err.Error()), maxReason)
		}
	}
	return "this night has no test with that name"
}

// Recognize returns a sentence for each failure of a pull request's search which the nights of its target branch have
// found too. Outside of a pull request, and without a readable record in the store runs, it returns none.
func Recognize(runs string, e *results.Exploration) (notes []string) {
	branch := targetBranch()
	if branch == "" {
		return nil
	}
	nights, _ := load(runs) // the search has its verdict without them
	latest := make(map[string][]*results.NightFailure)
	for _, night := range nights {
		for _, t := range night.Tests {
			if !night.PullRequest && t.Branch == branch {
				latest[t.Title()] = t.Failures
			}
		}
	}
	for _, failure := range e.Failures {
		found := &results.NightFailure{Symptoms: []results.Symptom{failure.Symptom()}}
		var since []time.Time
		for _, failures := range latest {
			for _, f := range failures {
				if f.IsOpen() && f.Resembles(found) {
					since = append(since, f.Since)
				}
			}
		}
		if len(since) > 0 {
			notes = append(notes, fmt.Sprintf("the nights of %s have had a failure like this one since %s: %s", branch,
				slices.MinFunc(since, time.Time.Compare).UTC().Format("2 January 2006"), failure.Title))
		}
	}
	return notes
}
