package reports

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// runOfRegister returns a valid run with the figures of [measured].
func runOfRegister(dir string, perSec float64) ComparedRun {
	measures := Measure(measured(perSec, time.Second, time.Second))
	return ComparedRun{Workload: "register", Verdict: "valid", Dir: dir, Measures: &measures}
}

// threeSystems returns a comparison of a correct system, one that violates a rule, and one that has never started.
func threeSystems() *Comparison {
	held := Rule{Name: "same", Result: RuleHeld}
	correct := Compared{
		Name: "correct", Version: "v1.2.3\nbuilt yesterday", Election: time.Second,
		Runs: []ComparedRun{
			runOfRegister("runs/correct/1", 100), runOfRegister("runs/correct/2", 300),
			{Workload: "bank", Verdict: "valid", Dir: "runs/correct/3"},
		},
		Measures: Measure(measured(100, time.Second, time.Second), measured(300, time.Second, time.Second)),
		Checklist: &ComparedChecklist{
			Verdict: "valid", Page: "runs/explore/1/index.html", Rules: Checklist{held, {Name: "broken", Result: RuleHeld}},
		},
	}
	violated := Rule{Name: "broken", Result: RuleViolated, Why: "Stale read", Report: "runs/rules/1/report.html"}
	faulty := Compared{
		Name: "faulty", Runs: []ComparedRun{runOfRegister("runs/faulty/1", 100), runOfRegister("runs/faulty/2", 100)},
		Unsupported: map[string]string{"bank": "it has no transactions"},
		Checklist: &ComparedChecklist{
			Verdict: "invalid", Page: "runs/explore/2/index.html", Rules: Checklist{held, violated},
		},
	}
	unstarted := Compared{
		Name: "unstarted", Obstacle: "it did not start",
		Runs: []ComparedRun{{Workload: "register", Verdict: harnessFailed, Headline: "n1\nexited", Dir: "runs/unstarted/1"}},
	}
	return &Comparison{Workloads: []string{"register", "bank"}, Systems: []Compared{correct, faulty, unstarted}}
}

func rowNamed(t *testing.T, c *Comparison, name string) ComparisonRow {
	t.Helper()
	rows := c.Rows()
	at := slices.IndexFunc(rows, func(row ComparisonRow) bool { return row.Name == name })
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
		want   ComparisonCell
	}{
		{"version", correct, ComparisonCell{Text: "v1.2.3"}},
		{"election time", unstarted, ComparisonCell{Text: "not measured", Reason: "it did not start"}},
		{"workload bank", faulty, ComparisonCell{Text: "not applicable", Reason: "it has no transactions"}},
		{"workload register", correct, ComparisonCell{
			Text: "✓ valid in 2 of 2", Verdict: "valid", Report: "runs/correct/1/report.html",
		}},
		{"workload register", unstarted, ComparisonCell{
			Text: "! harness failed", Reason: "n1 exited", Verdict: "unknown", Report: "runs/unstarted/1/report.html",
		}},
		{"rule broken", correct, ComparisonCell{Text: "✓ held", Verdict: "valid", Report: "runs/explore/1/index.html"}},
		{"rule broken", faulty, ComparisonCell{
			Text: "✗ violated", Reason: "Stale read", Verdict: "invalid", Report: "runs/rules/1/report.html",
		}},
		{"throughput without faults", correct, ComparisonCell{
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
	for _, row := range threeSystems().measureRows() {
		if got := row.Cells[2].Text; got != "not measured" {
			t.Errorf("the row %q has %q, want \"not measured\"", row.Name, got)
		}
	}
}

func TestViolationsAndDifferencesComeFirst(t *testing.T) {
	c := threeSystems()
	c.Systems = c.Systems[:2]
	tests := lists.Filter(c.Rows(), func(row ComparisonRow) bool {
		return row.Section == sectionOfDifferences || row.Section == sectionOfAgreements
	})
	got := lists.Map(tests, func(row ComparisonRow) string { return row.Name })
	want := []string{"rules as a whole", "rule broken", "workload bank", "workload register", "rule same"}
	if !slices.Equal(got, want) {
		t.Errorf("the tests have the order %q, want %q", got, want)
	}
}

func TestEveryFormatOfAComparisonHasEveryCell(t *testing.T) {
	c := threeSystems()
	var text, summary, page bytes.Buffer
	for _, err := range []error{
		WriteComparisonText(&text, c), WriteComparisonSummary(&summary, c), WriteComparisonHTML(&page, c),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	for format, written := range map[string]string{"text": text.String(), "summary": summary.String(), "page": page.String()} {
		for _, row := range c.Rows() {
			for _, cell := range row.Cells {
				if !strings.Contains(written, cell.Text) || !strings.Contains(written, cell.Reason) {
					t.Errorf("the %s lacks the cell %+v of the row %q", format, cell, row.Name)
				}
			}
		}
	}
	if link := `href="../../rules/1/report.html"`; !strings.Contains(page.String(), link) {
		t.Errorf("the page lacks the link %s", link)
	}
}
