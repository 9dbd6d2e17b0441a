package reports

import (
	"io"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/mask"
)

// WriteBrief writes only the verdict of a run and the path of its report. It adds the reason if the title does not give
// one, or if there is no report.
func WriteBrief(w io.Writer, r *Run, colour bool) error {
	r = r.masked()
	t := &terminal{colour: colour}
	t.verdict(r.Verdict, r.heading())
	if r.Title != "" && (r.Verdict != string(checkers.Invalid) || r.Dir == "") {
		t.item("reason", oneLine(strings.TrimPrefix(r.Headline, r.Title+": ")))
	}
	if r.Dir != "" {
		t.item("report", r.reportFile())
	}
	_, err := io.WriteString(w, t.String())
	return err
}

// WriteBrief writes only the verdict of a search, the titles of its failures and the path of its page.
func (e *Exploration) WriteBrief(w io.Writer, colour bool) error {
	e = mask.Record(e)
	t := &terminal{colour: colour}
	t.verdict(e.Verdict, e.Headline)
	for _, f := range e.Failures {
		t.item("failure", oneLine(f.Title))
	}
	t.item("page", e.Page())
	_, err := io.WriteString(w, t.String())
	return err
}

// WriteNightBrief writes only the verdict of a nightly run, its failures and the path of its page.
func WriteNightBrief(w io.Writer, n *Night, page string, colour bool) error {
	n = mask.Record(n)
	t := &terminal{colour: colour}
	t.verdict(n.Verdict(), n.Headline())
	for _, g := range n.failures() {
		t.item("failure", g.First.Title()+": "+oneLine(g.First.what()))
	}
	t.item("report", page)
	_, err := io.WriteString(w, t.String())
	return err
}

func (t *terminal) verdict(verdict, reason string) {
	t.line("%s  %s", t.paint(colourOf(verdict), strings.ToUpper(printable(verdict))), printable(oneLine(reason)))
}
