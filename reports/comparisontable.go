package reports

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

// ComparisonRow is a row of the table that every format of a [Comparison] shows.
type ComparisonRow struct {
	// Section is the heading above the row and its neighbours.
	Section string `json:"section" mask:"-"`
	Name    string `json:"name" mask:"-"`
	// Meaning is the statement of a rule, or says what a figure measures.
	Meaning string `json:"meaning,omitempty" mask:"-"`
	// Cells has a cell for each system.
	Cells []ComparisonCell `json:"cells"`
}

// ComparisonCell is what a row says about one system.
type ComparisonCell struct {
	// Text is a result such as "✓ held", a figure, "not applicable" or "not measured".
	Text string `json:"text"`
	// Reason explains in one line why a test has not passed, or why there is no figure.
	Reason string `json:"reason,omitempty"`
	// Verdict is "valid", "invalid" or "unknown" if a test has run, and empty otherwise.
	Verdict string `json:"verdict,omitempty" mask:"-"`
	// Report is the path of the page with the evidence.
	Report string `json:"report,omitempty" mask:"-"`
}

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

// Rows returns the table of the comparison. It begins with the verdicts and the rules in which the systems differ,
// and continues with the systems, their measures and the other rules. Among the verdicts and the rules, the rows with a
// violation come first.
func (c *Comparison) Rows() []ComparisonRow {
	var different, same []ComparisonRow
	for _, row := range violationsFirst(c.ruleRows()) {
		if row.differs() {
			row.Section = sectionOfDifferences
			different = append(different, row)
		} else {
			row.Section = sectionOfAgreements
			same = append(same, row)
		}
	}
	return slices.Concat(violationsFirst(c.verdictRows()), different, c.systemRows(), c.measureRows(), same)
}

func violationsFirst(rows []ComparisonRow) []ComparisonRow {
	slices.SortStableFunc(rows, func(a, b ComparisonRow) int {
		return lists.TrueFirst(a.hasViolation(), b.hasViolation())
	})
	return rows
}

func (r ComparisonRow) hasViolation() bool {
	return slices.ContainsFunc(r.Cells, func(c ComparisonCell) bool { return c.Verdict == string(checkers.Invalid) })
}

func (r ComparisonRow) differs() bool {
	return slices.ContainsFunc(r.Cells, func(c ComparisonCell) bool { return c.Text != r.Cells[0].Text })
}

// row returns a row with a cell for each system.
func (c *Comparison) row(section, name, meaning string, cellOf func(Compared) ComparisonCell) ComparisonRow {
	cells := lists.Map(c.Systems, cellOf)
	for i := range cells {
		cells[i].Reason = words.ShortAtWord(oneLine(cells[i].Reason), maxReasonLength)
	}
	return ComparisonRow{Section: section, Name: name, Meaning: meaning, Cells: cells}
}

func (c *Comparison) systemRows() []ComparisonRow {
	version := func(s Compared) ComparisonCell {
		firstLine, _, _ := strings.Cut(strings.TrimSpace(s.Version), "\n")
		return ComparisonCell{Text: cmp.Or(firstLine, "not reported")}
	}
	settings := func(s Compared) ComparisonCell {
		return ComparisonCell{Text: cmp.Or(strings.Join(s.Settings, ", "), "defaults")}
	}
	election := func(s Compared) ComparisonCell {
		if s.Election == 0 {
			return ComparisonCell{Text: textNotMeasured, Reason: cmp.Or(s.Obstacle, "the calibration observed no election")}
		}
		return ComparisonCell{Text: duration(s.Election)}
	}
	var rows []ComparisonRow
	if slices.ContainsFunc(c.Systems, func(s Compared) bool { return s.System != "" && s.System != s.columnName() }) {
		given := func(s Compared) ComparisonCell { return ComparisonCell{Text: s.System} }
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
func (c *Comparison) verdictRows() []ComparisonRow {
	workloads := c.Workloads
	if len(workloads) == 0 {
		// The runs of a comparison with a single workload need not name it.
		workloads = []string{""}
	}
	rows := lists.Map(workloads, func(workload string) ComparisonRow {
		name := strings.TrimSpace("workload " + workload)
		return c.row(sectionOfVerdicts, name, "", func(s Compared) ComparisonCell { return s.workloadCell(workload) })
	})
	if slices.ContainsFunc(c.Systems, func(s Compared) bool { return s.Checklist != nil }) {
		rows = append(rows, c.row(sectionOfVerdicts, "rules as a whole", "", Compared.checklistCell))
	}
	return rows
}

// workloadCell shows the worst run of a workload, and how many runs had that verdict.
func (c Compared) workloadCell(workload string) ComparisonCell {
	if reason, isUnsupported := c.Unsupported[workload]; isUnsupported {
		return ComparisonCell{Text: textNotApplicable, Reason: reason}
	}
	runs := lists.Filter(c.Runs, func(run ComparedRun) bool { return run.Workload == workload })
	if len(runs) == 0 {
		return ComparisonCell{Text: textNotMeasured}
	}
	worst := slices.MinFunc(runs, func(a, b ComparedRun) int { return worseFirst(a.Verdict, b.Verdict) })
	cell := verdictCell(worst.Verdict, worst.Headline, worst.report())
	if worst.Verdict == string(checkers.Invalid) {
		// Only the title of a violation has the reason.
		cell.Reason = cmp.Or(worst.Title, worst.Headline)
	}
	if len(runs) > 1 {
		alike := lists.Filter(runs, func(run ComparedRun) bool { return run.Verdict == worst.Verdict })
		cell.Text += fmt.Sprintf(" in %d of %d", len(alike), len(runs))
	}
	return cell
}

func (r ComparedRun) report() string { return rundir.Directory(r.Dir).Report() }

func verdictCell(verdict, headline, report string) ComparisonCell {
	cell := ComparisonCell{Text: sign(verdict) + " " + verdict, Verdict: tone(verdict), Report: report}
	if verdict != string(checkers.Valid) {
		cell.Reason = headline
	}
	return cell
}

func (c *Comparison) ruleRows() (rows []ComparisonRow) {
	hasRow := make(map[string]bool)
	for _, system := range c.Systems {
		if system.Checklist == nil {
			continue
		}
		for _, rule := range system.Checklist.Rules {
			if !hasRow[rule.Name] {
				hasRow[rule.Name] = true
				cellOf := func(s Compared) ComparisonCell { return s.ruleCell(rule.Name) }
				rows = append(rows, c.row("", "rule "+rule.Name, rule.Statement, cellOf))
			}
		}
	}
	return rows
}

func (c Compared) checklistCell() ComparisonCell {
	if c.Checklist == nil {
		return ComparisonCell{Text: textNotMeasured, Reason: c.Obstacle}
	}
	// The further sentences name the rules that were not tested, which have their own rows.
	firstSentence, _, _ := strings.Cut(c.Checklist.Headline, ". ")
	return verdictCell(c.Checklist.Verdict, firstSentence, c.Checklist.Page)
}

func (c Compared) ruleCell(name string) ComparisonCell {
	if c.Checklist == nil {
		return ComparisonCell{Text: textNotMeasured, Reason: c.Obstacle}
	}
	at := slices.IndexFunc(c.Checklist.Rules, func(rule Rule) bool { return rule.Name == name })
	if at < 0 {
		return ComparisonCell{Text: textNotMeasured, Reason: c.Checklist.Headline, Report: c.Checklist.Page}
	}
	rule := c.Checklist.Rules[at]
	cell := ComparisonCell{Text: rule.label(), Reason: rule.Why, Report: cmp.Or(rule.Report, c.Checklist.Page)}
	switch {
	case rule.Result == RuleNotApplicable:
		cell.Text = textNotApplicable
	case rule.Result == RuleViolated:
		cell.Verdict = string(checkers.Invalid)
	case rule.Result == RuleHeld && !rule.isUnconfirmed():
		cell.Verdict = string(checkers.Valid)
	default:
		cell.Verdict = string(checkers.Unknown)
	}
	return cell
}
