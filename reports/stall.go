package reports

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
	"github.com/capsize-raft/capsize/internal/reports/excerpt"
)

// This file counts what the nodes sent and logged during a stall. Nothing changes in a stall, so what the nodes repeat,
// and what they never send, says more than the last events before it.

// stall is the period of a finding of liveness, with the nodes that the finding is about.
type stall struct {
	from, to time.Duration
	nodes    []string
}

// stallOf returns the stall of a finding, if it has one.
func stallOf(f checkers.Finding) (stall, bool) {
	if f.Stall != nil {
		return stall{f.Stall.From, f.Stall.To, f.Stall.Nodes}, true
	}
	return stall{f.From, f.To, f.Nodes}, f.Class == checkers.ClassLiveness && f.From < f.To
}

// wholeStall is like [stallOf], but begins with an earlier stall that had not ended by then. A check may make its
// demand long after the cluster has stopped serving.
func (r *Run) wholeStall(f checkers.Finding) (stall, bool) {
	whole, isStall := stallOf(f)
	for _, other := range checkers.Reported(r.checked(), r.Results...) {
		if earlier, is := stallOf(other); is && other.Stall != nil && earlier.has(whole.from) {
			whole.from = earlier.from
			whole.nodes = lists.Union(whole.nodes, earlier.nodes)
		}
	}
	return whole, isStall
}

func (s stall) has(at time.Duration) bool { return s.from <= at && at < s.to }

func (s stall) String() string { return "From " + clock(s.from) + " to " + clock(s.to) }

// recordedPart returns the part of a stall whose messages are known, because the record of a long run ends early.
func (f *nodeFiles) recordedPart(s stall) stall {
	if len(f.messages) > 0 {
		s.to = min(s.to, f.messages[len(f.messages)-1].At+1)
	}
	return s
}

// link has the messages from one node to another.
type link struct {
	from, to string
	kinds    []*messageKind // the most frequent first
	count    int
}

type messageKind struct {
	name           string
	sent, received int
}

// Two kinds of messages have their names from the Raft paper, because libraries name them differently.
const heartbeatKind, appendKind = "heartbeat", "append"

func messageKindOf(m loglines.PeerMessage) string {
	fields := strings.Fields(m.Text + " message")
	switch name := safeLine(fields[0], 40); {
	case name == "MsgHeartbeat", name == "AppendEntries" && !strings.Contains(m.Text, " entries="):
		return heartbeatKind
	case name == "MsgApp", name == "AppendEntries":
		return appendKind
	case slices.Contains(fields, "rejected"):
		return "rejecting " + name
	default:
		return name
	}
}

// linksIn counts the messages of a stall. The links between the nodes of the finding come first, and then the busiest.
func (f *nodeFiles) linksIn(s stall) (links []*link) {
	for _, m := range f.messages {
		if !s.has(m.At) {
			continue
		}
		from, to := safeLine(m.From, 40), safeLine(m.To, 40)
		at := slices.IndexFunc(links, func(l *link) bool { return l.from == from && l.to == to })
		if at < 0 {
			at = len(links)
			links = append(links, &link{from: from, to: to})
		}
		links[at].add(m)
	}
	concerned := func(l *link) int {
		return len(lists.Filter(s.nodes, func(node string) bool { return node == l.from || node == l.to }))
	}
	slices.SortStableFunc(links, func(a, b *link) int { return cmp.Or(concerned(b)-concerned(a), b.count-a.count) })
	for _, l := range links {
		slices.SortStableFunc(l.kinds, func(a, b *messageKind) int {
			return max(b.sent, b.received) - max(a.sent, a.received)
		})
	}
	return links
}

func (l *link) add(m loglines.PeerMessage) {
	name := messageKindOf(m)
	at := slices.IndexFunc(l.kinds, func(k *messageKind) bool { return k.name == name })
	if at < 0 {
		at = len(l.kinds)
		l.kinds = append(l.kinds, &messageKind{name: name})
	}
	l.count++
	if m.IsReceived {
		l.kinds[at].received++
	} else {
		l.kinds[at].sent++
	}
}

// String says what has passed over a link. Some libraries show a request only when it arrives.
func (l *link) String() string {
	seesSender := lists.All(l.kinds, func(k *messageKind) bool { return k.sent > 0 || k.received == 1 })
	var counts []string
	for _, k := range l.kinds {
		count := max(k.sent, k.received)
		if seesSender {
			count = k.sent
		}
		switch {
		case count == 0: // It was sent before the stall.
		case k.name == heartbeatKind, k.name == appendKind:
			counts = append(counts, plural(count, k.name))
		default:
			counts = append(counts, grouped(count)+" "+k.name)
		}
	}
	has := func(name string) bool {
		return slices.ContainsFunc(l.kinds, func(k *messageKind) bool { return k.name == name })
	}
	if has(heartbeatKind) && !has(appendKind) {
		counts = append(counts, "no "+appendKind)
	}
	if seesSender {
		return l.from + " sent " + l.to + " " + cmp.Or(lists.And(counts), "nothing")
	}
	return "the messages that were seen from " + l.from + " to " + l.to + " were " + lists.And(counts)
}

// stallMessages returns a sentence for each of the two links that matter most in a stall.
func (f *nodeFiles) stallMessages(s stall) []logQuote {
	s = f.recordedPart(s)
	links := f.linksIn(s)
	return lists.Map(links[:min(len(links), 2)], func(l *link) logQuote {
		return logQuote{Lead: fmt.Sprintf("%s, %s", s, l)}
	})
}

var (
	// unreachable matches the errors that only follow from a peer that is down or cut off.
	unreachable = lazy.Compile(`(?i)connection (refused|reset)|i/o timeout|no route to|unreachable|\bdial\b`)
	// refusal matches a line in which a node turns down a message. Requests that it drops only follow from the stall.
	refusal = lazy.Compile(`(?i)\b(ignor|reject|refus|deny|deni)(e?[ds]?|ing)\b`)
)

// repetition is a kind of line in the log of one node.
type repetition struct {
	node, kind  string
	first, last excerpt.Line
	// count is the number of its lines during a stall, and elsewhere is the number before and after it.
	count, elsewhere int
}

// A line counts as one of the stall if the node has logged it this many times as often then as at all other times.
const stallsShare = 5

// weight says how well a repetition explains its stall. It is 0 for a line that is not worth a quotation.
func (r *repetition) weight() int {
	switch {
	case r.count < minRepeats || unreachable.MatchString(r.last.Text):
		return 0
	case crashes.IsError(r.last.Text):
		return 3
	case r.elsewhere*stallsShare > r.count:
		return 0
	case refusal.MatchString(r.last.Text):
		return 2
	}
	return 1
}

// repetitionsIn returns the kinds of lines that the nodes have logged during a stall, the most telling first.
func (f *nodeFiles) repetitionsIn(s stall) (all []*repetition) {
	for _, node := range f.run.Nodes {
		byKind := make(map[string]*repetition)
		for _, line := range f.linesAround(node, s) {
			kind := strings.Join(loglines.Words(line.Text), " ")
			byKind[kind] = cmp.Or(byKind[kind], &repetition{node: node, kind: kind})
			seen := byKind[kind]
			if !s.has(line.At) || kind == "" {
				seen.elsewhere++
				continue
			}
			if seen.count == 0 {
				seen.first = line
				all = append(all, seen)
			}
			seen.last = line
			seen.count++
		}
	}
	slices.SortStableFunc(all, func(a, b *repetition) int { return cmp.Or(b.weight()-a.weight(), b.count-a.count) })
	return all
}

// linesAround returns the lines that a node has logged until the end of a stall, and those after it. Of a long log it
// returns the last ones of each part.
func (f *nodeFiles) linesAround(node string, s stall) []excerpt.Line {
	return append(f.linesBetween(node, -time.Hour, s.to), f.linesBetween(node, s.to+1, f.run.end())...)
}

// repeatedLines quotes the errors that nodes have repeated during a stall, and the lines that they repeated only then.
func (f *nodeFiles) repeatedLines(s stall) (quotes []logQuote) {
	isQuoted := make(map[string]bool)
	for _, seen := range f.repetitionsIn(s) {
		if seen.weight() == 0 || isQuoted[seen.kind] || len(quotes) == maxQuotes {
			continue
		}
		isQuoted[seen.kind] = true
		lead := fmt.Sprintf("From %s to %s, %s logged %s like", clock(seen.first.At), clock(seen.last.At), seen.node,
			plural(seen.count, "line"))
		quotes = append(quotes, logQuote{lead, quoteOf(seen.last)})
	}
	return quotes
}
