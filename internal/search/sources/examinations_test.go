package sources

import (
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/search/subject/subjecttest"
)

func TestEachExaminationIsOfferedAndTheUrgentOnesAreWorthMore(t *testing.T) {
	offers := NewExaminations(subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */)).Offers()
	worthMore := lists.Filter(offers, func(o Offer) bool { return o.Worth >= LikelyWorth })
	if len(offers) != len(rules.Examinations()) || len(worthMore) != len(urgent) {
		t.Errorf("%d of %d offers are urgent, want %d of %d", len(worthMore), len(offers), len(urgent), len(rules.Examinations()))
	}
}

func TestOnlyEverySecondTestOfAnExaminationUsesTransfers(t *testing.T) {
	s := NewExaminations(subjecttest.Calibrated(subjecttest.Runner{}, plans.Default(), true /* isDurable */))
	for pass, want := range []bool{true, false, true} {
		if next, _ := s.testOf(s.byName[urgent[0]]); slices.Contains(next.Faults.Script.May, "transfers") != want {
			t.Errorf("test %d has the options %q, want transfers: %t", pass, next.Faults.Script.May, want)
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
	var tried []string
	for range 4 {
		subj.Rotation = subj.Rotation.Next()
		s := NewExaminations(subj)
		next := nextOf(t, subj.Rotation, s)()
		if slices.Contains(tried, next.Rule()) {
			t.Fatalf("%s is repeated after only %q", next.Rule(), tried)
		}
		tried = append(tried, next.Rule())
		o := subjecttest.Ran(t, "")
		o.Test = *next
		s.Observe(o)
	}
}
