package reports

import (
	"bytes"
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

// runOfRegister returns a valid run with the figures of [measured].
func runOfRegister(dir string, perSec float64) results.ComparedRun {
	measures := rundir.Measure(measured(perSec, time.Second, time.Second))
	return results.ComparedRun{Workload: "register", Verdict: "valid", Dir: dir, Measures: &measures}
}

// threeSystems returns a comparison of a correct system, one that violates a rule, and one that has never started.
func threeSystems() *results.Comparison {
	held := results.Rule{Name: "same", Result: results.RuleHeld}
	correct := results.Compared{
		Name: "correct", Version: "v1.2.3\nbuilt yesterday", Election: time.Second,
		Runs: []results.ComparedRun{
			runOfRegister("runs/correct/1", 100), runOfRegister("runs/correct/2", 300),
			{Workload: "bank", Verdict: "valid", Dir: "runs/correct/3"},
		},
		Measures: rundir.Measure(measured(100, time.Second, time.Second), measured(300, time.Second, time.Second)),
		Checklist: &results.ComparedChecklist{
			Verdict: "valid", Page: "runs/explore/1/index.html", Rules: results.Checklist{held, {Name: "broken", Result: results.RuleHeld}},
		},
	}
	violated := results.Rule{Name: "broken", Result: results.RuleViolated, Why: "Stale read", Report: "runs/rules/1/report.html"}
	faulty := results.Compared{
		Name: "faulty", Runs: []results.ComparedRun{runOfRegister("runs/faulty/1", 100), runOfRegister("runs/faulty/2", 100)},
		Unsupported: map[string]string{"bank": "it has no transactions"},
		Checklist: &results.ComparedChecklist{
			Verdict: "invalid", Page: "runs/explore/2/index.html", Rules: results.Checklist{held, violated},
		},
	}
	unstarted := results.Compared{
		Name: "unstarted", Obstacle: "it did not start",
		Runs: []results.ComparedRun{{Workload: "register", Verdict: harnessFailed, Headline: "n1\nexited", Dir: "runs/unstarted/1"}},
	}
	return &results.Comparison{Workloads: []string{"register", "bank"}, Systems: []results.Compared{correct, faulty, unstarted}}
}

func rowNamed(t *testing.T, c *results.Comparison, name string) results.ComparisonRow {
	t.Helper()
	rows := ComparisonRows(c)
	at := slices.IndexFunc(rows, func(row results.ComparisonRow) bool { return row.Name == name })
	if at < 0 {
		t.Fatalf("the table has no row %q", name)
	}
	return rows[at]
}

func TestTheCellsOfAComparison(t *testing.T) {
	const correct, faulty, unstarted = 0, 1, 2
	for _, test := range []struct {
		row    string
		column int
		want   results.ComparisonCell
	}{
		{"version", correct, results.ComparisonCell{Text: "v1.2.3"}},
		{"election time", unstarted, results.ComparisonCell{Text: "not measured", Reason: "it did not start"}},
		{"workload bank", faulty, results.ComparisonCell{Text: "not applicable", Reason: "it has no transactions"}},
		{"workload register", correct, results.ComparisonCell{
			Text: "✓ valid in 2 of 2", Verdict: "valid", Report: "runs/correct/1/report.html",
		}},
		{"workload register", unstarted, results.ComparisonCell{
			Text: "! harness failed", Reason: "n1 exited", Verdict: "unknown", Report: "runs/unstarted/1/report.html",
		}},
		{"rule broken", correct, results.ComparisonCell{Text: "✓ held", Verdict: "valid", Report: "runs/explore/1/index.html"}},
		{"rule broken", faulty, results.ComparisonCell{
			Text: "✗ violated", Reason: "Stale read", Verdict: "invalid", Report: "runs/rules/1/report.html",
		}},
		{"throughput without faults", correct, results.ComparisonCell{
			Text: "200/s (100/s to 300/s)", Report: "runs/correct/1/report.html",
		}},
	} {
		got := rowNamed(t, threeSystems(), test.row).Cells[test.column]
		if diff := cmp.Diff(test.want, got); diff != "" {
			t.Errorf("column %d of the row %q (-want +got):\n%s", test.column, test.row, diff)
		}
	}
}

func TestASystemThatNeverStartedHasNoFigure(t *testing.T) {
	for _, row := range (comparisonView{Comparison: threeSystems()}).measureRows() {
		if got := row.Cells[2].Text; got != "not measured" {
			t.Errorf("the row %q has %q, want \"not measured\"", row.Name, got)
		}
	}
}

func TestVerdictsViolationsAndDifferencesComeFirst(t *testing.T) {
	c := threeSystems()
	c.Systems = c.Systems[:2]
	got := lists.Map(ComparisonRows(c), func(row results.ComparisonRow) string { return row.Name })
	want := []string{"rules as a whole", "workload register", "workload bank", "rule broken", "version"}
	if !slices.Equal(got[:len(want)], want) || got[len(got)-1] != "rule same" {
		t.Errorf("the rows have the order %q, want %q first and the rule without a difference last", got, want)
	}
}

// everyFormat returns the text, the summary and the page of a comparison.
func everyFormat(t *testing.T, c *results.Comparison) map[string]string {
	t.Helper()
	var text, summary, page bytes.Buffer
	err := errors.Join(WriteText(&text, c, false), WriteSummary(&summary, c), WriteHTML(&page, c))
	if err != nil {
		t.Fatal(err)
	}
	return map[string]string{"text": text.String(), "summary": summary.String(), "page": page.String()}
}

func TestEveryFormatOfAComparisonBeginsWithItsVerdict(t *testing.T) {
	valid := threeSystems()
	valid.Systems = []results.Compared{valid.Systems[0], valid.Systems[0]}
	for _, test := range []struct {
		comparison        *results.Comparison
		verdict, headline string
	}{
		{threeSystems(), "INVALID", "faulty is invalid; the harness failed for unstarted; correct is valid."},
		{valid, "VALID", "correct and correct are valid."},
	} {
		for format, written := range everyFormat(t, test.comparison) {
			top, _, _ := strings.Cut(written, sectionOfVerdicts)
			if !regexp.MustCompile(`\b`+test.verdict).MatchString(top) || !strings.Contains(top, test.headline) {
				t.Errorf("the %s does not begin with %s and %q", format, test.verdict, test.headline)
			}
		}
	}
}

// comparisonOf returns a comparison of one system, which has had one run with this evidence.
func comparisonOf(statistics checkers.Statistics, recoveries ...checkers.Recovery) *results.Comparison {
	measures := rundir.Measure([]checkers.Result{
		{Verdict: checkers.Valid, Evidence: &statistics},
		{Verdict: checkers.Valid, Evidence: &checkers.AvailabilityEvidence{Share: 1, Recoveries: recoveries}},
	})
	system := results.Compared{Election: 5 * time.Second, Measures: measures, Runs: []results.ComparedRun{{Measures: &measures}}}
	return &results.Comparison{Systems: []results.Compared{system}}
}

func TestAPercentileNeedsEnoughOperations(t *testing.T) {
	for operations, want := range map[int]string{1: "not measured", 99: "not measured", 100: "1.00 s"} {
		c := comparisonOf(checkers.Statistics{
			CalmOK: operations, CalmP99: time.Second,
			Phases: []checkers.PhaseRate{{Name: "before faults", OK: operations, PerSec: 0.2}},
			Under:  []checkers.FaultRate{{Fault: "kill", For: 5 * time.Second, OK: operations, P99: time.Second}},
		})
		for _, when := range []string{"without faults", "under kill"} {
			latency := rowNamed(t, c, "p99 latency "+when).Cells[0]
			if latency.Text != want || (latency.Reason == tooFewForP99) != (operations < 100) {
				t.Errorf("%d operations %s give the latency %+v, want %q", operations, when, latency, want)
			}
			if got := rowNamed(t, c, "throughput "+when).Cells[0].Text; got == "0/s" || got == "not measured" {
				t.Errorf("%d operations %s give the throughput %q", operations, when, got)
			}
		}
	}
}

func TestALatencyUnderAFaultSaysHowManyOperationsItOmits(t *testing.T) {
	for failed, want := range map[int]string{1: "", 600: "without the 75 % of the operations that failed or timed out"} {
		rate := checkers.FaultRate{Fault: "kill", For: time.Second, OK: 200, Failed: failed, P99: time.Millisecond}
		c := comparisonOf(checkers.Statistics{Under: []checkers.FaultRate{rate}})
		if got := rowNamed(t, c, "p99 latency under kill").Cells[0].Reason; got != want {
			t.Errorf("with %d failures the note is %q, want %q", failed, got, want)
		}
	}
}

func TestARecoveryThatIsFasterThanAnElectionIsExplained(t *testing.T) {
	for took, isExplained := range map[time.Duration]bool{3 * time.Second: true, 6 * time.Second: false} {
		c := comparisonOf(checkers.Statistics{}, checkers.Recovery{Leader: true, Healed: 2 * time.Second, AfterHit: took})
		cell := rowNamed(t, c, "recovery after leader loss").Cells[0]
		if strings.HasPrefix(cell.Reason, "1 of 1 fault ended before a write succeeded") != isExplained {
			t.Errorf("a recovery of %s has the cell %+v", took, cell)
		}
	}
}

func TestEveryFormatOfAComparisonHasEveryCell(t *testing.T) {
	c := threeSystems()
	formats := everyFormat(t, c)
	for format, written := range formats {
		for _, row := range ComparisonRows(c) {
			for _, cell := range row.Cells {
				want := []string{cell.Text, cell.Reason}
				if format == "text" { // A terminal has a dash for a missing figure, and a range on a line of its own.
					short := strings.NewReplacer(textNotMeasured, "–", " to ", "–", ")", "").Replace(cell.Text)
					want = append(strings.Split(short, " ("), cell.Reason)
				}
				if !lists.All(want, func(text string) bool { return strings.Contains(written, text) }) {
					t.Errorf("the %s lacks the cell %+v of the row %q", format, cell, row.Name)
				}
			}
		}
	}
	if link := `href="../../rules/1/report.html"`; !strings.Contains(formats["page"], link) {
		t.Errorf("the page lacks the link %s", link)
	}
}
