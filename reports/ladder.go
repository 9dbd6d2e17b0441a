package reports

import (
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
)

// ladder is a diagram for narrow windows: time runs down, a thin lane for each process or node is on the left, and the
// text of each event is on the right. Its width does not depend on the number of events.
type ladder struct {
	sequence
	places [][2]px // of the rungs
}

// rung is an event of a ladder.
type rung struct {
	lane, head, text string
	guilty           bool
}

const (
	ladderWidth = 358
	ladderLeft  = 30 // room for arrows that lead back
	ladderLanes = 110
)

func newLadder(rungs []rung) *ladder {
	var lanes []string
	for _, r := range rungs {
		if !slices.Contains(lanes, r.lane) {
			lanes = append(lanes, r.lane)
		}
	}
	apart := min(30, ladderLanes/px(len(lanes)))
	left, y := ladderLeft+apart*px(len(lanes)), px(14)
	l := &ladder{}
	for _, r := range rungs {
		x := ladderLeft + apart*px(slices.Index(lanes, r.lane))
		dot, class := "event", "says"
		if r.guilty {
			dot, class = "event guilty-event", "says violated"
		}
		l.places = append(l.places, [2]px{x, y})
		l.Boxes = append(l.Boxes, box{dot, "", x - 4, y - 4, 8, 8})
		l.Lanes = append(l.Lanes, stroke{"", x, y, left - 4, y})
		l.Labels = append(l.Labels, textAt("tick", "start", short(r.head, int((ladderWidth-left)/glyph)), left, y+4))
		for _, line := range wrapped(r.text, (ladderWidth-left)/boldText, 8) {
			y += textLine
			l.Labels = append(l.Labels, textAt(class, "start", line, left, y+4))
		}
		y += textLine + 8
	}
	l.Width, l.Height = ladderWidth, y
	for i := range lanes {
		x := ladderLeft + apart*px(i)
		l.Lanes = append(l.Lanes, stroke{"", x, 4, x, y - 8})
	}
	return l
}

// arrow connects two rungs. An arrow that leads back, or along a lane, is a bow.
func (l *ladder) arrow(class, name string, from, to int) {
	a, b := l.places[from], l.places[to]
	mx, my, end := (a[0]+b[0])/2, (a[1]+b[1])/2, b[1]-6
	if to < from {
		mx, end = min(a[0], b[0])-ladderLeft, b[1]+6
	} else if a[0] == b[0] {
		mx += 18
	}
	l.Arrows = append(l.Arrows, arrowTo(class, "", a[0], a[1], mx, my, b[0], end))
	if name != "" {
		l.Labels = append(l.Labels, textAt("letter "+class, "middle", name, (a[0]+b[0])/4+mx/2, my+4))
	}
}

// operationsLadder is the narrow form of a [diagram].
func operationsLadder(core []histories.Operation, order []precedence, impossible time.Duration) *ladder {
	var rungs []rung
	calls, returns := make([]int, len(core)), make([]int, len(core))
	for i, m := range momentsOf(core) {
		op := core[m.op]
		r := rung{lane: fmt.Sprint(op.Process), head: fmt.Sprintf("%s, process %d%s", clock(m.at), op.Process,
			checkers.On(op))}
		name := operationLabel(m.op)
		returns[m.op], r.text = i, fmt.Sprintf("%s: %s returns, %s", name, describeWithRevision(op), outcome(op.Type))
		if m.isCall {
			calls[m.op], r.text = i, fmt.Sprintf("%s: %s starts", name, describe(asked(op)))
		} else if m.at == impossible {
			r.guilty, r.text = true, "✗ "+r.text
		}
		if op.Return == histories.Forever {
			r.text += ", indeterminate"
		}
		rungs = append(rungs, r)
	}
	l := newLadder(rungs)
	for i, op := range core {
		top, bottom, class := l.places[calls[i]], l.places[returns[i]][1]-4, "bar other"
		if op.F == "read" {
			class = "bar read"
		}
		if op.Return == histories.Forever {
			bottom, class = l.Height-4, class+" open"
		}
		l.Boxes = append(l.Boxes, box{class, "", top[0] - 4, top[1] + 4, 8, bottom - top[1] - 4})
	}
	for _, step := range order {
		switch {
		case step.Contradicts:
			l.arrow("against", step.Label, returns[step.from], returns[step.to])
		case returns[step.from] < calls[step.to]:
			l.arrow("before", step.Label, returns[step.from], calls[step.to])
		default:
			l.arrow("before", step.Label, calls[step.from], returns[step.to])
		}
	}
	return l
}

// cycleLadder is the narrow form of a [cycle].
func cycleLadder(core []histories.Operation, order []checkers.Precedence) *ladder {
	var rungs []rung
	for i, op := range core {
		rungs = append(rungs, rung{
			head: fmt.Sprintf("T%d, process %d%s, %s", op.Invoked, op.Process, checkers.On(op), clock(op.Call)),
			text: describe(op) + " (" + edge(order[i]) + ")", guilty: i == len(core)-1,
		})
	}
	l, last := newLadder(rungs), len(core)-1
	for i := range last {
		l.arrow("before", stepLabel(i), i, i+1)
	}
	l.arrow("against", stepLabel(last), last, 0)
	return l
}

// eventsLadder is the narrow form of a [sequence] of events.
func eventsLadder(events []happening) *ladder {
	var rungs []rung
	for _, h := range events {
		text := h.Node + " " + h.Text
		if h.First {
			text = "✗ " + text
		}
		rungs = append(rungs, rung{h.Node, h.When(), text, h.Guilty})
	}
	l := newLadder(rungs)
	for i, from := range events {
		for j := i + 1; j < len(events); j++ {
			if class := arrowBetween(from, events[j]); class != "" {
				l.arrow(class, "", i, j)
			}
		}
	}
	return l
}

// messagesLadder is the narrow form of a [sequence] of messages, each in the lane of its sender.
func messagesLadder(nodes []string, list []*passed) *ladder {
	var rungs []rung
	for _, p := range list {
		text := short(says(p.Body), 100)
		if p.received < 0 && slices.Contains(nodes, p.to) {
			text = "✗ " + text
		}
		rungs = append(rungs, rung{p.from, clock(p.begin()) + ", " + p.from + " → " + p.to, text, p.own})
	}
	return newLadder(rungs)
}
