package reports

import (
	"fmt"
	"html/template"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/results"
)

// comparisonView is what all formats of a comparison show.
type comparisonView struct {
	*results.Comparison
	Names    []string
	Sections [][]results.ComparisonRow
}

// Columns returns the number of columns, with that of the rows' names.
func (v comparisonView) Columns() int { return len(v.Names) + 1 }

func newComparisonView(c *results.Comparison) comparisonView {
	view := comparisonView{Comparison: c}
	view.Names = lists.Map(c.Systems, results.Compared.ColumnName)
	for _, row := range ComparisonRows(c) {
		last := len(view.Sections) - 1
		if last < 0 || view.Sections[last][0].Section != row.Section {
			view.Sections = append(view.Sections, nil)
			last++
		}
		view.Sections[last] = append(view.Sections[last], row)
	}
	return view
}

// footnotes are the reasons of the cells of a table that has no room for them. Cells with the same words share a note.
type footnotes []string

// mark returns the number of a note in brackets, and adds the note if it is new. An empty note has no mark.
func (f *footnotes) mark(note string) string {
	if note == "" {
		return ""
	}
	*f = lists.AppendNew(*f, note)
	return fmt.Sprintf(" [%d]", slices.Index(*f, note)+1)
}

// maxTerminalFact is the width above which a fact about a system, such as its version, becomes a footnote. With the
// ranges on lines of their own, three systems then fit into 80 columns.
const maxTerminalFact = 15

// text writes the verdict and the table, with the reasons as footnotes.
func (c comparisonView) text(t *terminal) {
	t.line("")
	t.verdict(c.Verdict(), c.Headline())
	var notes footnotes
	var rows [][]string
	for _, section := range c.Sections {
		rows = append(rows, nil, append([]string{section[0].Section}, lists.Map(c.Names, oneLine)...))
		for _, row := range section {
			rows = append(rows, terminalRows(row, &notes)...)
		}
	}
	t.WriteString(Table(rows))
	if len(notes) > 0 {
		t.line("")
	}
	for i, note := range notes {
		t.line("[%d] %s", i+1, verbatim(note))
	}
	for _, note := range c.Notes {
		t.line("\nnote: %s", verbatim(note))
	}
}

// terminalRows returns the cells of a row. The ranges of its figures follow in a second one.
func terminalRows(r results.ComparisonRow, notes *footnotes) [][]string {
	var texts, ranges []string
	for _, cell := range r.Cells {
		text, reason := oneLine(cell.Text), cell.Reason
		spread := ""
		switch {
		case text == textNotMeasured && reason != "":
			text = "–"
		case r.Section == sectionOfSystems && len([]rune(text)) > maxTerminalFact:
			text, reason = "see", text
		case strings.HasPrefix(r.Section, sectionOfMeasures):
			text, spread, _ = strings.Cut(strings.TrimSuffix(text, ")"), " (")
		case cell.Verdict == string(checkers.Invalid) || strings.Contains(text, harnessFailed):
			reason += strings.TrimRight("\n    "+cell.Report, "\n ")
		}
		texts = append(texts, text+notes.mark(reason))
		ranges = append(ranges, strings.Replace(spread, " to ", "–", 1))
	}
	rows := [][]string{append([]string{"  " + oneLine(r.Name)}, texts...)}
	if strings.Join(ranges, "") != "" {
		rows = append(rows, append([]string{"    range"}, ranges...))
	}
	return rows
}

// summary writes the table, with the reasons as footnotes. Its links work in the directory of the comparison.
func (c comparisonView) summary(m *markdownText) {
	m.printf("**%s %s** %s\n\n", sign(c.Verdict()), strings.ToUpper(c.Verdict()), c.Headline())
	m.table(append([]string{""}, c.Names...)...)
	var notes footnotes
	for _, section := range c.Sections {
		m.printf("| **%s** |%s\n", section[0].Section, markup(strings.Repeat(" |", len(c.Names))))
		for _, row := range section {
			m.printf("| %s |", row.Name)
			for _, cell := range row.Cells {
				if cell.Report == "" {
					m.printf(" %s", cell.Text)
				} else {
					m.printf(" [%s](<%s>)", cell.Text, markup(reportAddress(cell.Report)))
				}
				m.printf("%s |", notes.mark(cell.Reason))
			}
			m.printf("\n")
		}
	}
	m.printf("\n")
	for i, note := range notes {
		m.printf("%d. Reason: %s\n", i+1, note)
	}
	m.paragraphs("Note: %s", c.Notes...)
}

func (c comparisonView) page() (page, error) {
	return page{
		Title: "Comparison: " + strings.Join(c.Names, ", "), Class: "comparison", View: c,
		templates: []string{"comparison"}, functions: template.FuncMap{"report": reportAddress},
	}, nil
}
