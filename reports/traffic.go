package reports

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/nodes/peerlog"
)

// trafficView has the last messages of an observed library before a violation.
type trafficView struct {
	Until time.Duration
	File  string // link
	Rows  []trafficRow
	// SeesSenders is true if a message is recorded both when it is sent and when it arrives.
	SeesSenders bool
}

// trafficRow is the last one of some equal messages.
type trafficRow struct {
	From, To, Text string
	Sent, Received string // times; empty: not recorded
	Count          int
}

const (
	trafficRows   = 50
	trafficPeriod = 5 * time.Second
	// The receipt of the message that has caused a violation can be recorded just after that violation.
	receiptDelay = time.Millisecond
)

// peerTraffic returns the messages before the violation of the run; nil if it has none.
func (f *nodeFiles) peerTraffic() *trafficView {
	if len(f.messages) == 0 || f.run.Verdict != string(checkers.Invalid) {
		return nil
	}
	began := f.run.Cause().Began
	view := &trafficView{Until: began + receiptDelay, File: peerlog.File}
	for _, m := range f.messages {
		if began-trafficPeriod <= m.At && m.At <= view.Until {
			view.add(m)
		}
	}
	if len(view.Rows) == 0 {
		return nil
	}
	return view
}

// add completes the row of a message that was sent, or else makes the message the last row.
func (v *trafficView) add(m peerlog.Message) {
	row := trafficRow{From: safeLine(m.From, 40), To: safeLine(m.To, 40), Text: safeLine(m.Text, lineText), Count: 1}
	at := slices.IndexFunc(v.Rows, func(other trafficRow) bool {
		return other.From == row.From && other.To == row.To && other.Text == row.Text
	})
	if at >= 0 && m.IsReceived && v.Rows[at].Sent != "" {
		v.Rows[at].Received = clock(m.At)
		v.SeesSenders = true
		return
	}
	if at >= 0 {
		row.Count += v.Rows[at].Count
		v.Rows = slices.Delete(v.Rows, at, at+1)
	}
	if m.IsReceived {
		row.Received = clock(m.At)
	} else {
		row.Sent = clock(m.At)
	}
	v.Rows = append(v.Rows[max(0, len(v.Rows)+1-trafficRows):], row)
}
