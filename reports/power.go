package reports

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/results"
)

// Power shows what the checkers detect: each mutant of the reference node, and each correct variant, which must be
// valid.
type Power struct {
	Started time.Time `json:"started"`
	Capsize string    `json:"capsize"` // its version
	Command string    `json:"command"` // that repeats the measurement
	Seeds   uint64    `json:"seeds"`   // maximum for one mutant in virtual time
	Mutants []Mutant  `json:"mutants"` // by layer and name
	// Blind: the searches did not know the workload and the faults that reveal a mutant.
	Blind bool `json:"blind,omitempty"`
	// BlackBox: in real runs the node was described by a system file, without traces and states.
	BlackBox bool `json:"blackBox,omitempty"`
}

// Mutant is the result for one mutant or correct variant.
type Mutant struct {
	Name    string `json:"name"`
	About   string `json:"about"` // what the mutant breaks, or why the variant is correct
	Layer   string `json:"layer"`
	Visible string `json:"visible,omitempty"` // to clients, traces or states
	Correct bool   `json:"correct,omitempty"`
	Needs   string `json:"needs,omitempty"`   // what detection takes, if it is not expected
	Problem string `json:"problem,omitempty"` // why there is no result
	// RealOnly: the changed code does not run in a simulation.
	RealOnly bool      `json:"realOnly,omitempty"`
	Virtual  Detection `json:"virtual"`
	Real     Detection `json:"real"`
}

// Detection is the search for a violation with one seed after the other.
type Detection struct {
	Checker   string  `json:"checker,omitempty"` // that found it; empty: none did
	Finding   string  `json:"finding,omitempty"`
	Seeds     uint64  `json:"seeds"` // tried; 0: there was no search
	Undecided uint64  `json:"undecided,omitempty"`
	Seconds   float64 `json:"seconds"` // CPU time in virtual time, elapsed time of real runs
	Repeat    string  `json:"repeat,omitempty"`
}

// The outcomes of a search.
const (
	detected    = "detected"
	missedBug   = "MISSED"
	accused     = "ACCUSED"
	notExpected = "not detected (expected)"
	undecided   = "undecided"
	noResult    = "no result"
)

func (m *Mutant) outcome(d Detection) string {
	switch {
	case m.Problem != "" || d.Seeds == 0:
		return noResult
	case m.Correct && d.Checker != "":
		return accused
	case d.Checker != "":
		return detected
	case d.Undecided == d.Seeds:
		return undecided
	case m.Correct:
		return string(results.Valid)
	case m.Needs != "":
		return notExpected
	default:
		return missedBug
	}
}

// outcomes returns those of all searches for the mutant.
func (m *Mutant) outcomes() []string {
	outcomes := []string{m.outcome(m.Virtual)}
	if m.Real.Seeds > 0 {
		outcomes = append(outcomes, m.outcome(m.Real))
	}
	return outcomes
}

// Wrong reports whether a mutant was missed that must be detected, or a correct variant was not valid.
func (m *Mutant) Wrong() bool {
	return slices.ContainsFunc(m.outcomes(), func(o string) bool { return o == missedBug || o == accused })
}

// Undecided reports whether a search for the mutant had no result.
func (m *Mutant) Undecided() bool {
	return m.Problem == "" && slices.Contains(m.outcomes(), undecided)
}

// Summary counts the mutants that were detected in virtual time and in real runs, and the variants that were valid.
func (p *Power) Summary() []string {
	virtual, real := "virtual time", "real runs"
	if p.Blind {
		virtual, real = virtual+", blind", real+", blind"
	}
	if p.BlackBox {
		real += ", black box"
	}
	lines := []string{p.summary(virtual, "CPU time", func(m *Mutant) Detection { return m.Virtual })}
	if n := len(slices.DeleteFunc(slices.Clone(p.Mutants), func(m Mutant) bool { return !m.RealOnly })); n > 0 {
		lines[0] += fmt.Sprintf("; %d not simulated (only --real runs the server and the transport)", n)
	}
	if p.Seeds == 0 && p.ran() { // nothing was to be simulated
		lines = nil
	}
	if p.ran() {
		lines = append(lines, p.summary(real, "elapsed time", func(m *Mutant) Detection { return m.Real }))
	}
	return lines
}

// ran reports whether there were real runs.
func (p *Power) ran() bool {
	return slices.ContainsFunc(p.Mutants, func(m Mutant) bool { return m.Real.Seeds > 0 })
}

func (p *Power) summary(where, unit string, of func(*Mutant) Detection) string {
	var found, all, valid, variants int
	var seconds []float64
	for i := range p.Mutants {
		m := &p.Mutants[i]
		switch d := of(m); {
		case d.Seeds == 0:
		case m.Correct:
			variants++
			if m.outcome(d) == string(results.Valid) {
				valid++
			}
		default:
			all++
			if d.Checker != "" {
				found++
				seconds = append(seconds, d.Seconds)
			}
		}
	}
	text := fmt.Sprintf("%s: %d of %s detected", where, found, plural(all, "mutant"))
	if found > 0 {
		text += fmt.Sprintf(", after a median of %s of %s", secondsText(median(seconds)), unit)
	}
	return text + fmt.Sprintf("; %d of %s valid", valid, plural(variants, "correct variant"))
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

func secondsText(s float64) string {
	if s < 10 {
		return fmt.Sprintf("%.1f s", s)
	}
	return fmt.Sprintf("%.0f s", s)
}

// WritePowerText writes the table for a terminal, and then the reasons of what is wrong.
func WritePowerText(w io.Writer, p *Power) error {
	var b strings.Builder
	table := tabwriter.NewWriter(&b, 0, 4, 2, ' ', 0)
	fmt.Fprintln(table, "MUTANT\tLAYER\tIN VIRTUAL TIME\tCHECKER\tSEEDS\tCPU\tIN REAL RUNS\tCHECKER\tRUNS\tTIME")
	for i := range p.Mutants {
		m := &p.Mutants[i]
		fmt.Fprintf(table, "%s\t%s%s%s\n", printable(m.Name), printable(m.Layer), m.columns(m.Virtual), m.columns(m.Real))
	}
	if err := table.Flush(); err != nil {
		return err
	}
	for i := range p.Mutants {
		m := &p.Mutants[i]
		if m.Problem != "" {
			fmt.Fprintf(&b, "\n%s: %s\n", printable(m.Name), printable(m.Problem))
		}
		for _, d := range []Detection{m.Virtual, m.Real} {
			if outcome := m.outcome(d); outcome == accused || outcome == missedBug || outcome == undecided {
				fmt.Fprintf(&b, "\n%s: %s: %s\n  repeat: %s\n", printable(m.Name), outcome,
					printable(cmp.Or(oneLine(d.Finding), m.About)), d.Repeat)
			}
		}
	}
	fmt.Fprintf(&b, "\n%s\n", strings.Join(p.Summary(), "\n"))
	_, err := io.WriteString(w, b.String())
	return err
}

func (m *Mutant) columns(d Detection) string {
	if d.Seeds == 0 {
		return "\t–\t\t\t"
	}
	return fmt.Sprintf("\t%s\t%s\t%d\t%s", m.outcome(d), printable(cmp.Or(d.Checker, "–")), d.Seeds,
		secondsText(d.Seconds))
}

// WritePowerMarkdown writes the table for the documentation: the mutants, then the correct variants.
func WritePowerMarkdown(w io.Writer, p *Power) error {
	var b strings.Builder
	for _, line := range p.Summary() {
		fmt.Fprintf(&b, "- %s\n", line)
	}
	for _, table := range []struct {
		head    string
		correct bool
	}{{"mutant | layer | bug", false}, {"correct variant | layer | why it is correct", true}} {
		head, line := table.head+" | virtual time", "|---|---|---|---|"
		if p.ran() {
			head, line = head+" | real runs", line+"---|"
		}
		fmt.Fprintf(&b, "\n| %s |\n%s\n", head, line)
		for i := range p.Mutants {
			if m := &p.Mutants[i]; m.Correct == table.correct {
				m.writeRow(&b, p.ran())
			}
		}
	}
	_, err := io.WriteString(w, b.String())
	return err
}

const maxAbout = 300 // characters of a description in Markdown

func (m *Mutant) writeRow(b *strings.Builder, real bool) {
	name := "`" + m.Name + "`"
	if !words.IsPlain(m.Name) { // a code span cannot have every text within a table
		name = markdown(m.Name, maxAbout)
	}
	fmt.Fprintf(b, "| %s | %s | %s | %s |", name, markdown(m.Layer, maxAbout), markdown(m.About, maxAbout),
		markdown(m.cell(m.Virtual), maxAbout))
	if real {
		fmt.Fprintf(b, " %s |", markdown(m.cell(m.Real), maxAbout))
	}
	b.WriteString("\n")
}

// String returns the name and the results.
func (m *Mutant) String() string {
	if m.Problem != "" {
		return m.Name + ": " + printable(oneLine(m.Problem))
	}
	text := m.Name + ": " + m.cell(m.Virtual)
	if m.Real.Seeds > 0 {
		text += "; real runs: " + m.cell(m.Real)
	}
	return printable(text)
}

func (m *Mutant) cell(d Detection) string {
	switch outcome := m.outcome(d); outcome {
	case noResult:
		return "–"
	case detected, accused:
		text := fmt.Sprintf("%s, %s, %s", d.Checker, plural(int(d.Seeds), "seed"), secondsText(d.Seconds))
		if outcome == accused {
			text = accused + ": " + text
		}
		return text
	default:
		return fmt.Sprintf("%s, %s", outcome, plural(int(d.Seeds), "seed"))
	}
}
