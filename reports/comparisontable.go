package reports

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

const (
	sectionOfVerdicts    = "Verdicts"
	sectionOfDifferences = "Rules in which the systems differ"
	sectionOfSystems     = "Systems"
	sectionOfMeasures    = "Measures"
	sectionOfAgreements  = "Rules with the same result"

	textNotApplicable = "not applicable"
	textNotMeasured   = "not measured"

	// maxReasonLength keeps an error to about one line.
	maxReasonLength = 160
)

// column presents one system of a comparison.
type column struct{ results.Compared }

// ComparisonRows returns the table of a comparison. It begins with the verdicts and the rules in which the systems
// differ, and continues with the systems, their measures and the other rules. Among the verdicts and the rules, the
// rows with a violation come first.
func ComparisonRows(record *results.Comparison) []results.ComparisonRow {
	c := comparisonView{Comparison: record}
	var different, same []results.ComparisonRow
	for _, row := range violationsFirst(c.ruleRows()) {
		if cellsDiffer(row) {
			row.Section = sectionOfDifferences
			different = append(different, row)
		} else {
			row.Section = sectionOfAgreements
			same = append(same, row)
		}
	}
	return slices.Concat(violationsFirst(c.verdictRows()), different, c.systemRows(), c.measureRows(), same)
}

func violationsFirst(rows []results.ComparisonRow) []results.ComparisonRow {
	slices.SortStableFunc(rows, func(a, b results.ComparisonRow) int {
		return lists.TrueFirst(hasViolation(a), hasViolation(b))
	})
	return rows
}

func hasViolation(r results.ComparisonRow) bool {
	isInvalid := func(c results.ComparisonCell) bool { return c.Verdict == string(checkers.Invalid) }
	return slices.ContainsFunc(r.Cells, isInvalid)
}

func cellsDiffer(r results.ComparisonRow) bool {
	return slices.ContainsFunc(r.Cells, func(c results.ComparisonCell) bool { return c.Text != r.Cells[0].Text })
}

// row returns a row with a cell for each system.
func (c comparisonView) row(
	section, name, meaning string, cellOf func(column) results.ComparisonCell,
) results.ComparisonRow {
	cells := lists.Map(c.Systems, func(s results.Compared) results.ComparisonCell { return cellOf(column{s}) })
	for i := range cells {
		cells[i].Reason = words.ShortAtWord(oneLine(cells[i].Reason), maxReasonLength)
	}
	return results.ComparisonRow{Section: section, Name: name, Meaning: meaning, Cells: cells}
}

func (c comparisonView) systemRows() []results.ComparisonRow {
	version := func(s column) results.ComparisonCell {
		firstLine, _, _ := strings.Cut(strings.TrimSpace(s.Version), "\n")
		return results.ComparisonCell{Text: cmp.Or(firstLine, "not reported")}
	}
	settings := func(s column) results.ComparisonCell {
		return results.ComparisonCell{Text: cmp.Or(strings.Join(s.Settings, ", "), "defaults")}
	}
	election := func(s column) results.ComparisonCell {
		if s.Election == 0 {
			reason := cmp.Or(s.Obstacle, "the calibration observed no election")
			return results.ComparisonCell{Text: textNotMeasured, Reason: reason}
		}
		return results.ComparisonCell{Text: duration(s.Election)}
	}
	var rows []results.ComparisonRow
	isRenamed := func(s results.Compared) bool { return s.System != "" && s.System != s.ColumnName() }
	if slices.ContainsFunc(c.Systems, isRenamed) {
		given := func(s column) results.ComparisonCell { return results.ComparisonCell{Text: s.System} }
		rows = append(rows, c.row(sectionOfSystems, "given as", "", given))
	}
	return append(rows,
		c.row(sectionOfSystems, "version", "", version),
		c.row(sectionOfSystems, "settings", "", settings),
		c.row(sectionOfSystems, "election time", "From the loss of the leader until the other nodes serve", election),
	)
}

// verdictRows returns a row for each workload, and one for the rules as a whole. That one is needed because a failure
// of the calibration, for example, belongs to no rule.
func (c comparisonView) verdictRows() []results.ComparisonRow {
	workloads := c.Workloads
	if len(workloads) == 0 {
		// The runs of a comparison with a single workload need not name it.
		workloads = []string{""}
	}
	rows := lists.Map(workloads, func(workload string) results.ComparisonRow {
		name := strings.TrimSpace("workload " + workload)
		return c.row(sectionOfVerdicts, name, "", func(s column) results.ComparisonCell { return s.workloadCell(workload) })
	})
	if slices.ContainsFunc(c.Systems, func(s results.Compared) bool { return s.Checklist != nil }) {
		rows = append(rows, c.row(sectionOfVerdicts, "rules as a whole", "", column.checklistCell))
	}
	return rows
}

// workloadCell shows the worst run of a workload, and how many runs had that verdict.
func (c column) workloadCell(workload string) results.ComparisonCell {
	if reason, isUnsupported := c.Unsupported[workload]; isUnsupported {
		return results.ComparisonCell{Text: textNotApplicable, Reason: reason}
	}
	runs := lists.Filter(c.Runs, func(run results.ComparedRun) bool { return run.Workload == workload })
	if len(runs) == 0 {
		return results.ComparisonCell{Text: textNotMeasured}
	}
	worst := slices.MinFunc(runs, func(a, b results.ComparedRun) int { return results.WorseFirst(a.Verdict, b.Verdict) })
	cell := verdictCell(worst.Verdict, worst.Headline, reportOfRun(worst))
	if worst.Verdict == string(checkers.Invalid) {
		// Only the title of a violation has the reason.
		cell.Reason = cmp.Or(worst.Title, worst.Headline)
	}
	if len(runs) > 1 {
		alike := lists.Filter(runs, func(run results.ComparedRun) bool { return run.Verdict == worst.Verdict })
		cell.Text += fmt.Sprintf(" in %d of %d", len(alike), len(runs))
	}
	return cell
}

func reportOfRun(r results.ComparedRun) string { return rundir.Directory(r.Dir).Report() }

func verdictCell(verdict, headline, report string) results.ComparisonCell {
	cell := results.ComparisonCell{Text: sign(verdict) + " " + verdict, Verdict: tone(verdict), Report: report}
	if verdict != string(checkers.Valid) {
		cell.Reason = headline
	}
	return cell
}

func (c comparisonView) ruleRows() (rows []results.ComparisonRow) {
	hasRow := make(map[string]bool)
	for _, system := range c.Systems {
		if system.Checklist == nil {
			continue
		}
		for _, rule := range system.Checklist.Rules {
			if !hasRow[rule.Name] {
				hasRow[rule.Name] = true
				cellOf := func(s column) results.ComparisonCell { return s.ruleCell(rule.Name) }
				rows = append(rows, c.row("", "rule "+rule.Name, rule.Statement, cellOf))
			}
		}
	}
	return rows
}

func (c column) checklistCell() results.ComparisonCell {
	if c.Checklist == nil {
		return results.ComparisonCell{Text: textNotMeasured, Reason: c.Obstacle}
	}
	// The further sentences name the rules that were not tested, which have their own rows.
	firstSentence, _, _ := strings.Cut(c.Checklist.Headline, ". ")
	return verdictCell(c.Checklist.Verdict, firstSentence, c.Checklist.Page)
}

func (c column) ruleCell(name string) results.ComparisonCell {
	if c.Checklist == nil {
		return results.ComparisonCell{Text: textNotMeasured, Reason: c.Obstacle}
	}
	at := slices.IndexFunc(c.Checklist.Rules, func(rule results.Rule) bool { return rule.Name == name })
	if at < 0 {
		return results.ComparisonCell{Text: textNotMeasured, Reason: c.Checklist.Headline, Report: c.Checklist.Page}
	}
	rule := c.Checklist.Rules[at]
	cell := results.ComparisonCell{Text: ruleLabel(rule), Reason: rule.Why, Report: cmp.Or(rule.Report, c.Checklist.Page)}
	switch {
	case rule.Result == results.RuleNotApplicable:
		cell.Text = textNotApplicable
	case rule.Result == results.RuleViolated:
		cell.Verdict = string(checkers.Invalid)
	case rule.Result == results.RuleHeld && !rule.IsUnconfirmed():
		cell.Verdict = string(checkers.Valid)
	default:
		cell.Verdict = string(checkers.Unknown)
	}
	return cell
}
