package reports

import (
	"fmt"
	"io"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/results"
)

// WriteBrief writes only the verdict of a run, its seed, the path of its report and the command that repeats it. It
// adds the reason if the title does not give one, or if there is no report.
func WriteBrief(w io.Writer, r *Run, colour bool) error {
	r = r.masked()
	t := &terminal{colour: colour}
	t.verdict(r.Verdict, r.heading())
	if r.Title != "" && (r.Verdict != string(checkers.Invalid) || r.Dir == "") {
		t.item("reason", oneLine(strings.TrimPrefix(r.Headline, r.Title+": ")))
	}
	t.reproduction(r)
	_, err := io.WriteString(w, t.String())
	return err
}

// WriteSearchBrief writes only the verdict of a search, the title of each failure with the command that repeats it, the
// seed and the path of the page.
func WriteSearchBrief(w io.Writer, record *results.Exploration, colour bool) error {
	e := search{mask.Record(record)}
	t := &terminal{colour: colour}
	t.verdict(e.Verdict, e.Headline)
	t.lostChecks(e)
	t.changed(e.Coverage.Changed)
	for _, f := range e.Failures {
		t.item("failure", oneLine(f.Title))
		if f.Release != "" {
			t.item("release", f.Release)
		}
		t.rerun(f.Command)
	}
	t.seed(e.Seed)
	t.item("page", e.Page())
	_, err := io.WriteString(w, t.String())
	return err
}

// WriteNightBrief writes only the verdict of a nightly run, its failures, its seed, the path of its page and the
// command that repeats it.
func WriteNightBrief(w io.Writer, record *results.Night, page string, colour bool) error {
	n := night{mask.Record(record)}
	t := &terminal{colour: colour}
	t.verdict(n.Verdict(), n.Headline())
	for _, g := range n.groups(n.OpenBugs()) {
		t.item("failure", g.First.Title()+": "+oneLine(g.What()))
	}
	for _, orphan := range n.Orphans {
		t.item("note", oneLine(orphan))
	}
	t.seed(n.Seed)
	t.item("report", page)
	t.rerun(n.Command)
	_, err := io.WriteString(w, t.String())
	return err
}

func (t *terminal) verdict(verdict, reason string) {
	t.line("%s  %s", t.paint(colourOf(verdict), strings.ToUpper(printable(verdict))), printable(oneLine(reason)))
}

// reproduction writes the seed of a run, the path of its report and the command that repeats it.
func (t *terminal) reproduction(r *Run) {
	t.seed(r.Seed)
	if r.Dir != "" {
		t.item("report", r.reportFile())
	}
	t.rerun(r.Command)
}

func (t *terminal) seed(seed uint64) {
	if seed != 0 {
		t.item("seed", fmt.Sprint(seed))
	}
}

func (t *terminal) rerun(command string) {
	if command != "" {
		t.item("rerun", command)
	}
}

// troubleshooting names the page with remedies, if a reader needs any.
func (t *terminal) troubleshooting(isNeeded bool) {
	if isNeeded {
		t.item("help", Troubleshooting)
	}
}

// Troubleshooting names the page that says what to do about a result which decides nothing.
const Troubleshooting = "docs/troubleshooting.md in Capsize's repository"

func isUndecided(verdict string) bool {
	return verdict != string(results.Valid) && verdict != string(results.Invalid)
}
