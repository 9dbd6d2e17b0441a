package reports

import (
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// sequence is a diagram of events: a vertical lane for each node, in order of time.
type sequence struct {
	Width, Height px
	Lanes         []stroke
	Labels        []label
	Boxes         []box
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
		lanes = lists.AppendNew(lanes, h.Node)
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
