package reports

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
)

// sequence is a diagram of events: a vertical lane for each node, in order of time, and an arrow for each message that
// the traces show.
type sequence struct {
	Width, Height px
	Lanes         []stroke
	Labels        []label
	Boxes         []box
	Arrows        []outline
	Ladder        *ladder
}

const (
	sequenceLeft = 82
	maxLane      = 330
	minLane      = 190
	sequenceHead = 30
)

func drawSequence(nodes []string, events []happening) *sequence {
	if len(events) == 0 {
		return nil
	}
	events = latest(events)
	lanes := lists.Filter(nodes, func(node string) bool {
		return slices.ContainsFunc(events, func(h happening) bool { return h.Node == node })
	})
	for _, h := range events {
		if !slices.Contains(lanes, h.Node) {
			lanes = append(lanes, h.Node)
		}
	}
	wide := min(maxLane, max(minLane, px(halfWindow-sequenceLeft)/px(len(lanes))))
	s := &sequence{Width: sequenceLeft + wide*px(len(lanes))}
	y := px(sequenceHead)
	last := time.Duration(-1)
	places := make([]box, len(events))
	for i, h := range events {
		lane := slices.Index(lanes, h.Node)
		x := sequenceLeft + px(lane)*wide
		text := h.Text
		if h.First {
			text = "✗ " + text
		}
		lines := wrapped(text, wide-38, 5)
		places[i] = box{"event", h.When() + ", " + h.Node + ": " + h.Text, x + 6, y, wide - 24, px(len(lines))*textLine + 10}
		if h.Guilty {
			places[i].Class = "event guilty-event"
		}
		if h.At != last {
			s.Labels = append(s.Labels, textAt("tick", "start", h.When(), 0, y+16))
			last = h.At
		}
		for n, line := range lines {
			s.Labels = append(s.Labels, textAt("says", "start", line, x+13, y+17+px(n)*textLine))
		}
		y += places[i].H + 12
	}
	s.Boxes, s.Height = places, y
	for i, lane := range lanes {
		x := sequenceLeft + px(i)*wide + (wide-12)/2
		s.Lanes = append(s.Lanes, stroke{"", x, sequenceHead - 8, x, y - 4})
		s.Labels = append(s.Labels, textAt("lane-name", "middle", short(lane, 24), x, 14))
	}
	for i, from := range events {
		for j, to := range events {
			if class := arrowBetween(from, to); i < j && class != "" {
				s.message(class, places[i], places[j])
			}
		}
	}
	s.Ladder = eventsLadder(events)
	return s
}

// latest omits the earliest context, so that the diagram fits the first screen.
func latest(events []happening) []happening {
	const most = 10
	excess := len(events) - most
	return lists.Filter(events, func(h happening) bool {
		if !h.Guilty {
			excess--
		}
		return h.Guilty || excess < 0
	})
}

// message draws an arrow between two events.
func (s *sequence) message(class string, from, to box) {
	x1, x2 := from.X+from.W, to.X-2
	if from.X > to.X {
		x1, x2 = from.X, to.X+to.W+2
	}
	y1, y2 := from.Y+from.H/2, to.Y+to.H/2
	s.Arrows = append(s.Arrows, arrowTo(class, "", x1, y1, (x1+x2)/2, (y1+y2)/2, x2, y2))
}

// arrowBetween returns the class of the arrow from an event to a later one; "" for none.
func arrowBetween(from, to happening) string {
	a, b := from.Event, to.Event
	switch {
	case from.Node == to.Node:
	case a.Kind == invariants.PreVoteSend && b.Kind == invariants.Leader && a.Term == b.Term && a.To == b.Node:
		return "against"
	case informs(a, b):
		return "before"
	}
	return ""
}

// informs reports whether a message about one event must have led to the other.
func informs(a, b invariants.Event) bool {
	switch {
	case a.Kind == invariants.Campaign && b.Kind == invariants.VoteSend:
		return a.Term == b.Term && b.To == a.Node
	case a.Kind == invariants.VoteSend && b.Kind == invariants.Leader:
		return a.Granted && a.Term == b.Term && a.To == b.Node && slices.Contains(b.Voters, a.Node)
	case a.Kind == invariants.Append && b.Kind == invariants.Append:
		return a.Index == b.Index && a.Hash == b.Hash && a.Hash != 0
	case a.Kind == invariants.AckSend && b.Kind == invariants.Commit:
		return a.To == b.Node && a.Index >= b.Index
	}
	return false
}
