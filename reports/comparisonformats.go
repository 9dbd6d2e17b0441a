package reports

import (
	"cmp"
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
)

// comparisonView is what all formats of a comparison show.
type comparisonView struct {
	*Comparison
	Names    []string
	Sections [][]ComparisonRow
}

// Columns returns the number of columns, with that of the rows' names.
func (v comparisonView) Columns() int { return len(v.Names) + 1 }

func newComparisonView(c *Comparison) comparisonView {
	c = mask.Record(c)
	view := comparisonView{Comparison: c}
	view.Names = lists.Map(c.Systems, func(s Compared) string { return cmp.Or(s.Name, s.System) })
	for _, row := range c.Rows() {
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

// maxTerminalCell is the width above which the text of a cell becomes a footnote, so that the columns stay narrow.
const maxTerminalCell = 32

// WriteComparisonText writes the table of the comparison for a terminal, with the reasons as footnotes.
func WriteComparisonText(w io.Writer, c *Comparison) error {
	view := newComparisonView(c)
	var b strings.Builder
	var notes footnotes
	table := tabwriter.NewWriter(&b, 0, 4, 2, ' ', 0)
	heading := strings.Join(lists.Map(view.Names, printable), "\t")
	for _, section := range view.Sections {
		// An empty line needs its tabs too, because the columns would otherwise begin anew.
		fmt.Fprintln(table, strings.Repeat("\t", len(view.Names)))
		fmt.Fprintf(table, "%s\t%s\n", section[0].Section, heading)
		for _, row := range section {
			cells := lists.Map(row.Cells, func(cell ComparisonCell) string { return cell.forTerminal(&notes) })
			fmt.Fprintf(table, "  %s\t%s\n", printable(row.Name), strings.Join(cells, "\t"))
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

func (c ComparisonCell) forTerminal(notes *footnotes) string {
	text, reason := printable(oneLine(c.Text)), printable(c.Reason)
	if len([]rune(text)) > maxTerminalCell && reason == "" {
		return "see" + notes.mark(text)
	}
	if c.Verdict == string(checkers.Invalid) || strings.Contains(c.Text, harnessFailed) {
		reason += "\n    " + printable(c.Report)
	}
	return text + notes.mark(reason)
}

// maxMarkdownCell bounds a text of a system in the summary.
const maxMarkdownCell = 300

// WriteComparisonSummary writes the table of the comparison in Markdown, with the reasons as footnotes. Its links work
// in the directory of the comparison.
func WriteComparisonSummary(w io.Writer, c *Comparison) error {
	view := newComparisonView(c)
	escape := func(text string) string { return markdown(text, maxMarkdownCell) }
	var b strings.Builder
	var notes footnotes
	fmt.Fprintf(&b, "| | %s |\n|%s\n", lists.Join(view.Names, " | ", escape), strings.Repeat("---|", view.Columns()))
	for _, section := range view.Sections {
		fmt.Fprintf(&b, "| **%s** |%s\n", escape(section[0].Section), strings.Repeat(" |", len(view.Names)))
		for _, row := range section {
			cells := lists.Join(row.Cells, " | ", func(cell ComparisonCell) string {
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
	functions := template.FuncMap{"report": reportAddress, "join": strings.Join}
	return template.Must(template.New("comparison").Funcs(functions).Parse(pageFile("comparison.html.tmpl")))
})

// WriteComparisonHTML writes the comparison as one page that needs no network. It links to the reports of the runs
// beside the comparison's directory.
func WriteComparisonHTML(w io.Writer, c *Comparison) error {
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
