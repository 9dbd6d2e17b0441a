package truth

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
)

// This file has the claims in the tables of a page. The heading of a column says what its cells claim.

var (
	tableRow  = regexp.MustCompile(`(?s)<tr>.*?</tr>`)
	tableCell = regexp.MustCompile(`(?s)<t[hd][^>]*>(.*?)</t[hd]>`)
)

// tables checks each row of the tables that it knows by their headings.
func (r *reading) tables(page string) {
	for table := range strings.SplitSeq(page, "<table") {
		table, _, _ = strings.Cut(table, "</table>")
		rows := lists.Map(tableRow.FindAllString(table, -1), func(row string) []string {
			return lists.Map(tableCell.FindAllStringSubmatch(row, -1), func(cell []string) string { return cell[1] })
		})
		if len(rows) == 0 {
			continue
		}
		headings := strings.Join(rows[0], "|")
		for _, row := range rows[1:] {
			switch {
			case len(row) != len(rows[0]):
			case headings == "time|node|status":
				r.stoppedNode(timeIn(row[0]), row[1], row[2])
			case strings.HasSuffix(headings, "received|from → to|message|count"):
				r.message(strings.HasPrefix(headings, "last sent"), row)
			case strings.HasPrefix(headings, "#|fault|target|"):
				isHealed := row[6] != "–"
				r.expect(!isHealed || !strings.Contains(row[7], "not healed"), "healing of a fault", row[7])
			}
		}
	}
}

// timeIn returns the time or the duration in a cell, or -1 if the cell has neither.
func timeIn(cell string) time.Duration {
	d, err := time.ParseDuration(strings.NewReplacer(" min", "m", " ", "").Replace(cell))
	if err != nil {
		return -1
	}
	return d
}

// stoppedNode checks that each fault in the status of a silent node had taken effect on it, and was not yet healed.
func (r *reading) stoppedNode(at time.Duration, node, status string) {
	parts := silentStatus.FindStringSubmatch(status)
	if parts == nil || strings.HasSuffix(status, "…") {
		return
	}
	for name := range strings.SplitSeq(parts[1], ", ") {
		isActive := slices.ContainsFunc(r.facts.faults, func(step histories.FaultInterval) bool {
			// The nemesis heals a fault again if its node hangs at the start.
			began, healed := step.First(histories.TookEffect), step.Last(histories.Healed)
			isBetweenNodes := began.Happened() && len(began.Fault.Cut) > 0 &&
				!strings.Contains(strings.Join(began.Fault.Cut, " "), "client")
			return began.Happened() && !isBetweenNodes && began.Fault.Title() == name &&
				slices.Contains(began.Fault.Nodes, node) && began.Time <= at+rounding &&
				(!healed.Happened() || at-rounding <= healed.Time)
		})
		r.expect(isActive, "cause of a silence", "at "+checkers.Clock(at)+": "+node+" "+status)
	}
}

var silentStatus = regexp.MustCompile(`^(?:down: |paused: |no answer, during )(.+)`)

// message checks a row of the messages before a violation. Unless the headings say that its times are the last ones,
// they claim to belong to one message.
func (r *reading) message(hasLastTimes bool, row []string) {
	sent, received := timeIn(row[0]), timeIn(row[1])
	equal := lists.Filter(r.facts.messages, func(m loglines.PeerMessage) bool {
		return m.From+" → "+m.To == row[2] && "<code>"+m.Text+"</code>" == row[3]
	})
	count := func(isReceived bool, from, to time.Duration) int {
		return len(lists.Filter(equal, func(m loglines.PeerMessage) bool {
			return m.IsReceived == isReceived && from-rounding <= m.At && m.At <= to+rounding
		}))
	}
	if len(equal) == 0 { // The page has shortened the text.
		return
	}
	holds := (sent < 0 || count(false, sent, sent) > 0) && (received < 0 || count(true, received, received) > 0)
	switch {
	case sent < 0:
		holds = holds && count(false, max(rounding, received-time.Second), received-2*rounding) == 0
	case received >= 0 && !hasLastTimes:
		holds = holds && count(false, beforeRun, sent) <= count(true, beforeRun, received)
	}
	r.expect(holds, "times of a message", strings.Join(row, " "))
}

var faultStep = regexp.MustCompile(`<li class="fault">(\S+) [^<]*has (taken effect|been healed)`)

// orderOfFaults checks that the steps of the faults beside the logs have the order of the history.
func (r *reading) orderOfFaults(page string) {
	phases := map[string]histories.Phase{"taken effect": histories.TookEffect, "been healed": histories.Healed}
	for table := range strings.SplitSeq(page, "<table") {
		later := r.facts.history
		for _, step := range faultStep.FindAllStringSubmatch(table, -1) {
			at := slices.IndexFunc(later, func(e histories.Event) bool {
				return e.Fault != nil && e.Fault.Title() == step[1] && e.Fault.Phase == phases[step[2]]
			})
			r.expect(at >= 0, "order of faults", step[0])
			later = later[at+1:]
		}
	}
}

var keyCount = regexp.MustCompile(`\d+ operations? on (\d+) keys? (?:is|are) linearizable`)

// countOfKeys checks that a summary counts no key whose operations have all failed.
func (r *reading) countOfKeys(summary string) {
	match := keyCount.FindStringSubmatch(summary)
	if match == nil {
		return
	}
	keys := make(map[string]bool)
	for _, op := range histories.Operations(r.facts.history) {
		if op.Type != histories.Fail || op.Refused {
			keys[op.Key] = true
		}
	}
	count, _ := strconv.Atoi(match[1]) // The pattern has only digits.
	r.expect(count <= len(keys), "count of keys", match[0])
}
