package reports

import (
	"fmt"
	"html/template"
	"io"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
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
	c = mask.Record(c)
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
	if !slices.Contains(*f, note) {
		*f = append(*f, note)
	}
	return fmt.Sprintf(" [%d]", slices.Index(*f, note)+1)
}

// maxTerminalFact is the width above which a fact about a system, such as its version, becomes a footnote. With the
// ranges on lines of their own, three systems then fit into 80 columns.
const maxTerminalFact = 15

// WriteComparisonText writes the verdict and the table of the comparison for a terminal, with the reasons as footnotes.
func WriteComparisonText(w io.Writer, c *results.Comparison) error {
	view := newComparisonView(c)
	var b strings.Builder
	fmt.Fprintf(&b, "\n%s  %s\n", strings.ToUpper(view.Verdict()), printable(oneLine(view.Headline())))
	var notes footnotes
	table := tabwriter.NewWriter(&b, 0, 4, 2, ' ', 0)
	heading := strings.Join(lists.Map(view.Names, printable), "\t")
	for _, section := range view.Sections {
		// An empty line needs its tabs too, because the columns would otherwise begin anew.
		fmt.Fprintln(table, strings.Repeat("\t", len(view.Names)))
		fmt.Fprintf(table, "%s\t%s\n", section[0].Section, heading)
		for _, row := range section {
			writeRow(row, table, &notes)
		}
	}
	if err := table.Flush(); err != nil {
		return err
	}
	if len(notes) > 0 {
		b.WriteString("\n")
	}
	for i, note := range notes {
		fmt.Fprintf(&b, "[%d] %s\n", i+1, note)
	}
	for _, note := range view.Notes {
		fmt.Fprintf(&b, "\nnote: %s\n", printable(note))
	}
	for line := range strings.Lines(b.String()) {
		if _, err := fmt.Fprintln(w, strings.TrimRight(line, " \n")); err != nil {
			return err
		}
	}
	return nil
}

// writeRow writes a row with tabs between its cells. The ranges of its figures follow on a second line.
func writeRow(r results.ComparisonRow, table io.Writer, notes *footnotes) {
	var texts, ranges []string
	for _, cell := range r.Cells {
		text, reason := printable(oneLine(cell.Text)), printable(cell.Reason)
		spread := ""
		switch {
		case text == textNotMeasured && reason != "":
			text = "–"
		case r.Section == sectionOfSystems && len([]rune(text)) > maxTerminalFact:
			text, reason = "see", text
		case strings.HasPrefix(r.Section, sectionOfMeasures):
			text, spread, _ = strings.Cut(strings.TrimSuffix(text, ")"), " (")
		case cell.Verdict == string(checkers.Invalid) || strings.Contains(text, harnessFailed):
			reason += strings.TrimRight("\n    "+printable(cell.Report), "\n ")
		}
		texts = append(texts, text+notes.mark(reason))
		ranges = append(ranges, strings.Replace(spread, " to ", "–", 1))
	}
	fmt.Fprintf(table, "  %s\t%s\n", printable(r.Name), strings.Join(texts, "\t"))
	if strings.Join(ranges, "") != "" {
		fmt.Fprintf(table, "    range\t%s\n", strings.Join(ranges, "\t"))
	}
}

// maxMarkdownCell bounds a text of a system in the summary.
const maxMarkdownCell = 300

// WriteComparisonSummary writes the table of the comparison in Markdown, with the reasons as footnotes. Its links work
// in the directory of the comparison.
func WriteComparisonSummary(w io.Writer, c *results.Comparison) error {
	view := newComparisonView(c)
	escape := func(text string) string { return markdown(text, maxMarkdownCell) }
	var b strings.Builder
	var notes footnotes
	fmt.Fprintf(&b, "**%s %s** %s\n\n", sign(view.Verdict()), strings.ToUpper(view.Verdict()), escape(view.Headline()))
	fmt.Fprintf(&b, "| | %s |\n|%s\n", lists.Join(view.Names, " | ", escape), strings.Repeat("---|", view.Columns()))
	for _, section := range view.Sections {
		fmt.Fprintf(&b, "| **%s** |%s\n", escape(section[0].Section), strings.Repeat(" |", len(view.Names)))
		for _, row := range section {
			cells := lists.Join(row.Cells, " | ", func(cell results.ComparisonCell) string {
				text := escape(cell.Text)
				if cell.Report != "" {
					text = fmt.Sprintf("[%s](<%s>)", text, reportAddress(cell.Report))
				}
				return text + escape(notes.mark(cell.Reason))
			})
			fmt.Fprintf(&b, "| %s | %s |\n", escape(row.Name), cells)
		}
	}
	b.WriteString("\n")
	for i, note := range notes {
		fmt.Fprintf(&b, "%d. Reason: %s\n", i+1, escape(note))
	}
	for _, note := range view.Notes {
		fmt.Fprintf(&b, "\nNote: %s\n", escape(note))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

var comparisonPage = sync.OnceValue(func() *template.Template {
	functions := template.FuncMap{
		"report": reportAddress, "join": strings.Join, "upper": strings.ToUpper, "sign": sign, "tone": tone,
	}
	return template.Must(template.New("comparison").Funcs(functions).Parse(pageFile("comparison.html.tmpl")))
})

// WriteComparisonHTML writes the comparison as one page that needs no network. It links to the reports of the runs
// beside the comparison's directory.
func WriteComparisonHTML(w io.Writer, c *results.Comparison) error {
	page := struct {
		comparisonView
		Style template.CSS
	}{newComparisonView(c), template.CSS(pageStyle())} // The style is our own.
	var b strings.Builder
	if err := comparisonPage().Execute(&b, page); err != nil {
		return err
	}
	_, err := io.WriteString(w, strings.Map(upright, b.String()))
	return err
}
