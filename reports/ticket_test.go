package reports

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

func TestAPageWithoutItsDirectoryNamesItsCommitAndKeepsItsReplay(t *testing.T) {
	r := invalidRun(100)
	r.Job.Commit = "0123456789ab"
	r.Inputs = []Field{{"plan.yaml", "node-env: [API_TOKEN=swordfish99]\nsaved:\n  failed: true\n"}}
	page := written(t, WriteHTML, r)
	firstScreen, _, _ := strings.Cut(page, "<h1")
	wants(t, firstScreen, "commit 0123456789ab", `<noscript><link rel="stylesheet" href="style.css"></noscript>`)
	wants(t, page, "failed: true")
	lacks(t, page, "swordfish99")
}

func TestTheTerminalLeavesTheEntriesThatAcceptAFailureToItsSummary(t *testing.T) {
	const advice, entries = "If a quorum may take longer, say so.", "known:\n  - {kind: stale-read}"
	r := invalidRun(100)
	r.Hint = advice + "\nTo accept this finding and look for others, add to the system file:\n" + entries
	text := written(t, plainText, r)
	wants(t, text, advice, "summary.md")
	lacks(t, text, entries)
	if !strings.HasSuffix(text, r.reportFile()+"\n") {
		t.Errorf("the report is not last:\n%s", text)
	}
	_, afterCommand, _ := strings.Cut(written(t, WriteSummary, r), r.Command)
	wants(t, afterCommand, r.Hint)
	r.Dir = "" // Such a run has no summary.
	wants(t, written(t, plainText, r), r.Hint)
}

func TestOnlyTheFaultsDuringTheWrongAnswerAreActive(t *testing.T) {
	f := new(fixture)
	f.fault(time.Second, 2*time.Second, "partition", "all", "n1 | n2 n3", "n1", "n2", "n3")
	f.fault(3*time.Second, 6*time.Second, "pause", "n2", "", "n2")
	v := checkers.Violation{At: 5 * time.Second, Core: []histories.Operation{
		{Call: 0, Return: time.Second}, {Call: 4 * time.Second, Return: 5 * time.Second},
	}}
	s := v.SituationIn(&checkers.Run{History: f.events})
	if len(s.Faults) != 1 || len(s.Healed) != 1 || !strings.HasPrefix(s.Faults[0], "pause") {
		t.Errorf("got %+v, want an active pause and a healed partition", s)
	}
}

func TestAPageNamesTheChangedLinesInItsEvidence(t *testing.T) {
	r := invalidRun(100)
	lacks(t, written(t, WriteHTML, r)+written(t, WriteSummary, r), "Changed line")
	r.Changed = []string{"<raft>/log.go:3 is in the stack"}
	wants(t, written(t, WriteHTML, r), "Changed line:</strong> &lt;raft&gt;/log.go:3 is in the stack.")
	wants(t, written(t, WriteSummary, r), "Changed line: ", "log.go:3 is in the stack.")
}

func TestTheTicketNamesTheGuiltyCommitAsText(t *testing.T) {
	run := &Run{Verdict: "invalid", Origin: "0123456789ab Use <b>leases</b>: it fails 7 of 9 variants"}
	for _, write := range []func(io.Writer, *Run) error{WriteHTML, WriteSummary} {
		var ticket strings.Builder
		if err := write(&ticket, run); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(ticket.String(), "0123456789ab Use &lt;b&gt;leases&lt;/b&gt;: it fails 7 of 9 variants") {
			t.Errorf("the commit is missing in:\n%.2000s", ticket.String())
		}
	}
}
