package reports

import (
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
)

// trafficView has the last messages of an observed library before a violation.
type trafficView struct {
	From, Until time.Duration
	File        string // link
	Rows        []trafficRow
	// SeesSenders is true if a message is recorded both when it is sent and when it arrives.
	SeesSenders bool
}

// trafficRow stands for all equal messages of the period.
type trafficRow struct {
	From, To, Text string
	Sent, Received string // These are the last times, or empty if none is recorded.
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
	view := &trafficView{From: began - trafficPeriod, Until: began + receiptDelay, File: loglines.PeerFile}
	rows := make(map[trafficRow]*equalMessages)
	for i, m := range f.messages {
		if m.At < view.From || m.At > view.Until {
			continue
		}
		row := trafficRow{From: safeLine(m.From, 40), To: safeLine(m.To, 40), Text: safeLine(m.Text, lineText)}
		if rows[row] == nil {
			rows[row] = &equalMessages{row: row}
		}
		rows[row].add(m, i)
	}
	if len(rows) == 0 {
		return nil
	}
	ordered := slices.SortedFunc(maps.Values(rows), func(a, b *equalMessages) int { return a.position - b.position })
	for _, equal := range ordered[max(0, len(ordered)-trafficRows):] {
		view.Rows = append(view.Rows, equal.row)
		view.SeesSenders = view.SeesSenders || equal.sent > 0 && equal.received > 0
	}
	return view
}

// equalMessages collects the records of one row. Messages have no IDs, so a receipt cannot be paired with its sending.
type equalMessages struct {
	row            trafficRow
	sent, received int
	// position is that of the last sending in the log, or of the last receipt if no sending is recorded.
	position int
}

func (e *equalMessages) add(m loglines.PeerMessage, position int) {
	if m.IsReceived {
		e.received++
		e.row.Received = clock(m.At)
	} else {
		e.sent++
		e.row.Sent = clock(m.At)
	}
	e.row.Count = max(e.sent, e.received)
	if !m.IsReceived || e.sent == 0 {
		e.position = position
	}
}
