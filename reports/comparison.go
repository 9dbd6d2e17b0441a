package reports

import (
	"cmp"
	"fmt"
	"html/template"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
)

// Comparison compares systems under the same seeds, clients and faults.
type Comparison struct {
	Command string     `json:"command"`
	Seeds   []uint64   `json:"seeds"`
	Plan    []Field    `json:"plan"`
	Notes   []string   `json:"notes,omitempty"`
	Systems []Compared `json:"systems"`
}

// Compared is one of the systems.
type Compared struct {
	System string        `json:"system" mask:"-"`
	Runs   []ComparedRun `json:"runs"` // one for each seed
	Measures
}

// ComparedRun is one run of one system.
type ComparedRun struct {
	Seed     uint64 `json:"seed"`
	Verdict  string `json:"verdict" mask:"-"`
	Title    string `json:"title,omitempty"`
	Headline string `json:"headline"`
	Dir      string `json:"dir" mask:"-"`
}

// Verdicts counts the verdicts: "3 valid", "1 invalid, 2 valid".
func (c Compared) Verdicts() string {
	count := make(map[string]int)
	for _, run := range c.Runs {
		count[run.Verdict]++
	}
	return lists.Join(slices.Sorted(maps.Keys(count)), ", ", func(verdict string) string {
		return fmt.Sprintf("%d %s", count[verdict], verdict)
	})
}

// Faults returns the names of all faults that took effect.
func (c *Comparison) Faults() []string {
	names := make(map[string]bool)
	for _, system := range c.Systems {
		for _, rate := range system.Under {
			names[rate.Fault] = true
		}
	}
	return slices.Sorted(maps.Keys(names))
}

// WriteComparisonText writes the comparison for a terminal: one line for each system.
func WriteComparisonText(w io.Writer, c *Comparison) error {
	c = mask.Record(c)
	var b strings.Builder
	table := tabwriter.NewWriter(&b, 0, 4, 2, ' ', 0)
	head := "SYSTEM\tVERDICTS\tAVAILABLE\tAFTER LEADER LOSS\tAFTER PARTITION\tWITHOUT FAULTS"
	for _, fault := range c.Faults() {
		head += "\tUNDER " + strings.ToUpper(fault)
	}
	fmt.Fprintln(table, head)
	for _, s := range c.Systems {
		fmt.Fprintf(table, "%s\t%s\t%.1f %%\t%s\t%s\t%s", printable(s.System), s.Verdicts(), 100*s.Served, s.LeaderLoss,
			s.Partition, speed(s.PerSec, s.P99))
		for _, fault := range c.Faults() {
			rate := s.UnderFault(fault)
			fmt.Fprintf(table, "\t%s", speed(rate.PerSec, rate.P99))
		}
		fmt.Fprintln(table)
	}
	if err := table.Flush(); err != nil {
		return err
	}
	b.WriteString("\nAVAILABLE: share of the time without an outage of more than 500 ms. AFTER: time from the fault " +
		"until an operation\nsucceeded that was sent after it, median. WITHOUT FAULTS, UNDER: operations per second, and " +
		"p99 latency.\n")
	for _, s := range c.Systems {
		for _, run := range s.Runs {
			if run.Verdict == string(checkers.Invalid) { // the title of another verdict lacks the reason
				run.Headline = cmp.Or(run.Title, run.Headline)
			}
			if run.Verdict != string(checkers.Valid) {
				fmt.Fprintf(&b, "\n%s, seed %d: %s: %s\n  %s\n", printable(s.System), run.Seed, run.Verdict,
					printable(oneLine(run.Headline)), run.Dir)
			}
		}
	}
	for _, note := range c.Notes {
		fmt.Fprintf(&b, "\nnote: %s\n", printable(note))
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// speed writes operations per second with their latency.
func speed(perSec float64, p99 time.Duration) string {
	if perSec == 0 {
		return "–"
	}
	return fmt.Sprintf("%.0f/s, %s", perSec, duration(p99))
}

var comparisonPage = sync.OnceValue(func() *template.Template {
	return template.Must(template.New("comparison").Funcs(template.FuncMap{
		"clock": clock, "duration": duration, "percent": func(share float64) string {
			return fmt.Sprintf("%.1f %%", 100*share)
		},
		"rate": func(perSec float64) string { return grouped(int(perSec + 0.5)) }, "sign": sign,
	}).Parse(pageFile("comparison.html.tmpl")))
})

// measure is a figure of all systems, as bars of one scale.
type measure struct {
	Name, Meaning string
	Better        string // "more" or "less"
	Bars          []bar
}

type bar struct {
	System string
	Text   string
	Width  float64 // percent of the longest
	None   bool
}

// WriteComparisonHTML writes the comparison as one page that needs no network.
func WriteComparisonHTML(w io.Writer, c *Comparison) error {
	c = mask.Record(c)
	return comparisonPage().Execute(w, struct {
		*Comparison
		Style    template.CSS
		Measures []measure
	}{c, template.CSS(pageStyle()), c.measures()}) // the style is ours
}

func (c *Comparison) measures() []measure {
	share := func(s Compared) (float64, string) { return s.Served, fmt.Sprintf("%.1f %%", 100*s.Served) }
	rate := func(perSec float64) (float64, string) { return perSec, grouped(int(perSec+0.5)) + "/s" }
	length := func(d time.Duration) (float64, string) { return d.Seconds(), duration(d) }
	list := []measure{
		c.measure("Availability", "share of the time without an outage of more than 500 ms", "more", share),
		c.measure("Recovery after leader loss", "time until an operation succeeded, median", "less",
			func(s Compared) (float64, string) {
				return s.LeaderLoss.Median.Seconds(), s.LeaderLoss.String()
			}),
		c.measure("Recovery after a partition", "time until an operation succeeded, median", "less",
			func(s Compared) (float64, string) {
				return s.Partition.Median.Seconds(), s.Partition.String()
			}),
		c.measure("Operations per second without faults", "", "more", func(s Compared) (float64, string) {
			return rate(s.PerSec)
		}),
		c.measure("Latency", "p99 of all operations", "less", func(s Compared) (float64, string) { return length(s.P99) }),
	}
	for _, fault := range c.Faults() {
		list = append(list,
			c.measure("Operations per second under "+fault, "", "more", func(s Compared) (float64, string) {
				return rate(s.UnderFault(fault).PerSec)
			}),
			c.measure("Latency under "+fault, "p99 of ok operations", "less", func(s Compared) (float64, string) {
				return length(s.UnderFault(fault).P99)
			}))
	}
	return list
}

func (c *Comparison) measure(name, meaning, better string, of func(Compared) (float64, string)) measure {
	m := measure{Name: name, Meaning: meaning, Better: better}
	most := 0.0
	values := make([]float64, len(c.Systems))
	for i, s := range c.Systems {
		var text string
		values[i], text = of(s)
		most = max(most, values[i])
		m.Bars = append(m.Bars, bar{System: s.System, Text: text, None: values[i] == 0})
	}
	for i := range m.Bars {
		m.Bars[i].Width = 100 * values[i] / cmp.Or(most, 1)
	}
	return m
}
