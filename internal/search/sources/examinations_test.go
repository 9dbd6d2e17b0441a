package sources

import (
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
)

func TestTheUrgentScriptsComeFirstAndAPassHasEveryScriptOnce(t *testing.T) {
	s := NewExaminations(subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */))
	var played []string
	for range s.scripts {
		isUrgent := s.IsUrgent()
		next, err := s.Next()
		if next == nil || err != nil {
			t.Fatalf("Next() = %v, %v after %q, want a test", next, err, played)
		}
		if isUrgent != slices.Contains(urgent, next.Rule()) || slices.Contains(played, next.Rule()) {
			t.Errorf("%s follows %q, and is urgent: %t", next.Rule(), played, isUrgent)
		}
		played = append(played, next.Rule())
	}
	if len(played) != len(rules.Examinations()) || !slices.Equal(played[:len(urgent)], urgent) {
		t.Errorf("the first pass has %q, want all scripts, beginning with %q", played, urgent)
	}
	if s.IsUrgent() {
		t.Error("a script is urgent in the second pass")
	}
}

func TestOnlyEverySecondPassUsesTransfers(t *testing.T) {
	s := NewExaminations(subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */))
	for pass, want := range []bool{true, false, true} {
		s.begun = pass * len(s.scripts)
		if next, _ := s.Next(); slices.Contains(next.Faults.Script.May, "transfers") != want {
			t.Errorf("pass %d has the options %q, want transfers: %t", pass, next.Faults.Script.May, want)
		}
	}
}

func TestASystemThatKeepsNoDataGetsNoDiskErrorAndNoRestart(t *testing.T) {
	var result results.Exploration
	NewExaminations(subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), false /* isDurable */)).Report(&result)
	for _, line := range result.Examinations {
		if line.By != "none" && !strings.Contains(line.Why, "data") {
			t.Errorf("%s with %s is left out because %q", line.Procedure, line.By, line.Why)
		}
	}
}

func TestASeriesOfShortSearchesContinuesWithTheScriptThatHasWaitedLongest(t *testing.T) {
	subj := subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */)
	subj.Rotation = new(results.Rotation)
	for _, want := range urgent[:2] {
		subj.Rotation = subj.Rotation.Next()
		s := NewExaminations(subj)
		next, _ := s.Next()
		if next.Rule() != want {
			t.Errorf("search %d begins with %s, want %s", subj.Rotation.Searches, next.Rule(), want)
		}
		o := subjecttest.Ran(t, "")
		o.Test = *next
		s.Observe(o)
	}
}
