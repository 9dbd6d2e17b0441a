package reports

import (
	"fmt"
	"html/template"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/internal/results"
)

var powerPage = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("power").Funcs(template.FuncMap{"seconds": secondsText, "plural": plural}).
		Parse(pageFile("power.html.tmpl")))
})

// powerRow is a mutant with its results over time.
type powerRow struct {
	Mutant
	InVirtual, InReal string // outcomes
	Course            []powerCell
}

// powerCell is the result of a mutant in one table.
type powerCell struct{ Class, Text, Title string }

// Word returns the class of the row.
func (r powerRow) Word() string { return classOf(&r.Mutant) }

func classOf(m *Mutant) string {
	switch {
	case m.Wrong():
		return string(results.Invalid)
	case m.Problem != "" || m.Undecided():
		return string(results.Unknown)
	default:
		return string(results.Valid)
	}
}

// powerCurve is a measure over time, with a value from 0 to 100 for each table.
type powerCurve struct {
	Name, First, Last string
	Width             int
	Points            string
}

// WritePowerHTML writes the table as one page that needs no network, with earlier tables, the oldest first.
func WritePowerHTML(w io.Writer, p *Power, earlier []*Power) error {
	all := append(slices.Clone(earlier), p)
	var rows []powerRow
	for _, m := range p.Mutants {
		row := powerRow{Mutant: m, InVirtual: m.outcome(m.Virtual), InReal: m.outcome(m.Real)}
		for _, table := range all {
			row.Course = append(row.Course, table.cell(m.Name))
		}
		rows = append(rows, row)
	}
	slices.SortStableFunc(rows, func(a, b powerRow) int { return badness(a.Word()) - badness(b.Word()) })
	var b strings.Builder
	if err := powerPage().Execute(&b, struct {
		*Power
		Style  template.CSS
		Rows   []powerRow
		Tables int
		Curves []powerCurve
	}{p, template.CSS(pageStyle()), rows, len(all), curves(all)}); err != nil { // the style is ours
		return err
	}
	_, err := io.WriteString(w, strings.Map(upright, b.String()))
	return err
}

func (p *Power) cell(name string) powerCell {
	at := slices.IndexFunc(p.Mutants, func(m Mutant) bool { return m.Name == name })
	if at < 0 {
		return powerCell{Class: "none", Title: "not tested"}
	}
	m := &p.Mutants[at]
	return powerCell{
		Class: classOf(m), Text: fmt.Sprint(m.Virtual.Seeds),
		Title: fmt.Sprintf("%s: %s, %s, %s", p.Started.UTC().Format("2006-01-02"), strings.Join(m.outcomes(), ", "),
			plural(int(m.Virtual.Seeds), "seed"), secondsText(m.Virtual.Seconds)),
	}
}

// curves returns the share of detected mutants and the median time over all tables, without those of few mutants.
func curves(all []*Power) []powerCurve {
	var shares, times []float64
	for _, p := range all {
		if 2*len(p.Mutants) < len(all[len(all)-1].Mutants) {
			continue
		}
		found, expected := 0, 0
		var seconds []float64
		for i := range p.Mutants {
			m := &p.Mutants[i]
			if m.Correct || m.Needs != "" || m.Virtual.Seeds == 0 {
				continue
			}
			expected++
			if m.Virtual.Checker != "" {
				found++
				seconds = append(seconds, m.Virtual.Seconds)
			}
		}
		if found > 0 {
			shares = append(shares, 100*float64(found)/float64(expected))
			times = append(times, median(seconds))
		}
	}
	if len(shares) < 2 {
		return nil
	}
	percent := func(share float64) string { return fmt.Sprintf("%.0f %%", share) }
	return []powerCurve{
		curve("mutants detected in virtual time", shares, 100, percent),
		curve("median CPU time to detection", times, slices.Max(times), secondsText),
	}
}

func curve(name string, values []float64, top float64, text func(float64) string) powerCurve {
	const step = 10 // units between two tables
	c := powerCurve{Name: name, First: text(values[0]), Last: text(values[len(values)-1]), Width: step * (len(values) - 1)}
	var points []string
	for i, value := range values {
		points = append(points, fmt.Sprintf("%d,%.1f", step*i, 98-96*value/top))
	}
	c.Points = strings.Join(points, " ")
	return c
}
