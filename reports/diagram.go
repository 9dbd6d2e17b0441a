package reports

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// diagram shows a few operations over time: a lane for each process, a bar from call to return, and arrows from earlier
// to later operations. The order of calls and returns is exact. Their distance grows with the logarithm of the time
// between them, so that calls which are microseconds and seconds apart fit one diagram: only their order matters for a
// violation.
type diagram struct {
	Width, Height px
	Lanes         []stroke
	Events        []stroke
	Bars          []box
	Open          []outline // the ends of bars that never returned
	Labels        []label
	End           []stroke // of the violation
	Arrows        []outline
}

const (
	diagramLeft = 104
	barLane     = 46
	diagramHead = 20
	timesRows   = 3
)

// instant is the call or the return of an operation in the diagram.
type instant struct {
	op     int
	at     time.Duration
	event  int // index in the history: orders what has the same time
	isCall bool
}

func drawDiagram(core []histories.Operation, order []precedence, impossible time.Duration) *diagram {
	if len(core) == 0 {
		return nil
	}
	lanes := processesOf(core)
	moments := momentsOf(core)
	names := make([]string, len(core))
	for i, op := range core {
		names[i] = fmt.Sprintf("%s: %s", operationLabel(i), describeWithRevision(op))
		if op.Node != "" && nodeOf(op.Process, core) == "" {
			names[i] += " on " + short(op.Node, 20)
		}
		if op.Return == histories.Forever {
			names[i] += ", indeterminate"
		}
		if op.Type == histories.Fail && !op.Refused {
			names[i] += ", failed"
		}
	}
	x, width := spread(core, moments, names)
	d := &diagram{Width: width, Height: diagramHead + px(len(lanes))*barLane + timesRows*14 + 6}
	bottom := diagramHead + px(len(lanes))*barLane
	for i, process := range lanes {
		y := diagramHead + px(i+1)*barLane
		d.Lanes = append(d.Lanes, stroke{"", 0, y, width, y})
		d.Labels = append(d.Labels, textAt("lane-name", "start", short(nodeOf(process, core), 14), 4, y-26),
			textAt("name", "start", fmt.Sprintf("process %d", process), 4, y-12))
	}
	for i, op := range core {
		d.bar(op, names[i], x[i], diagramHead+px(slices.Index(lanes, op.Process))*barLane)
	}
	for _, step := range order {
		d.arrow(step, core, x, lanes)
	}
	var ends [timesRows]px
	for _, m := range moments {
		at := x[m.op][1]
		if m.isCall {
			at = x[m.op][0]
		}
		d.Events = append(d.Events, stroke{"", at, diagramHead, at, bottom})
		text := clock(m.at)
		if row, free := freeRow(ends[:], at-textWidth(text)/2); free {
			ends[row] = at + textWidth(text)/2 + 6
			d.Labels = append(d.Labels, textAt("tick", "middle", text, at, bottom+14+px(row)*14))
		}
		if !m.isCall && m.at == impossible && len(d.End) == 0 {
			d.End = append(d.End, stroke{"", at, diagramHead - 4, at, bottom})
			anchor := "start"
			const text = "✗ violation"
			if at+textWidth(text) > width {
				anchor = "end"
			}
			d.Labels = append(d.Labels, textAt("violated", anchor, text, at, diagramHead-8))
		}
	}
	return d
}

// nodeOf returns the node of a process; "" for several.
func nodeOf(process int, core []histories.Operation) string {
	node := ""
	for _, op := range core {
		if op.Process == process && op.Node != node {
			if node != "" {
				return ""
			}
			node = op.Node
		}
	}
	return node
}

// arrow draws an arrow from an operation to a later one: from the end of its bar to the beginning of the other's, if
// they do not overlap. A contradiction leads back in time, in a bow.
func (d *diagram) arrow(step precedence, core []histories.Operation, x [][2]px, lanes []int) {
	middle := func(i int) px { return diagramHead + px(slices.Index(lanes, core[i].Process))*barLane + 31 }
	x1, x2, y1, y2 := x[step.from][1], x[step.to][0], middle(step.from), middle(step.to)
	class, bow := "before", px(0)
	switch {
	case step.Contradicts:
		class, bow = "against", 34
		x1, x2 = x[step.from][0]+8, max(x[step.to][0]+8, x[step.to][1]-8)
		if core[step.to].Return == histories.Forever {
			x2 = x[step.to][0] + 20
		}
		y1, y2 = y1+7, y2+9
	case x1 > x2: // they overlap
		x1, x2 = x[step.from][0]+14, x[step.to][0]+14
	}
	if y1 == y2 {
		bow = max(bow, 26)
	}
	mx, my := (x1+x2)/2, (y1+y2)/2+bow
	d.Arrows = append(d.Arrows, arrowTo(class, step.Label+": "+step.Why, x1, y1, mx, my, x2, y2))
	d.Labels = append(d.Labels, textAt("letter "+class, "middle", step.Label, mx, my+4-bow/2))
}

// arrowTo draws a bent line with a head at its end.
func arrowTo(class, title string, x1, y1, mx, my, x2, y2 px) outline {
	const size, wide = 9, 0.42 // pixels, radians
	angle := math.Atan2(float64(y2-my), float64(x2-mx))
	side := func(by float64) (px, px) {
		return x2 - px(size*math.Cos(angle+by)), y2 - px(size*math.Sin(angle+by))
	}
	ax, ay := side(wide)
	bx, by := side(-wide)
	return outline{
		class, fmt.Sprintf("M%s %sQ%s %s %s %sM%s %sL%s %sL%s %s", x1, y1, mx, my, x2, y2, ax, ay, x2, y2, bx, by), title,
	}
}

// processesOf returns the processes in order of their first operation.
func processesOf(core []histories.Operation) []int {
	var processes []int
	for _, op := range core {
		processes = lists.AppendNew(processes, op.Process)
	}
	return processes
}

// momentsOf returns the calls and returns in the order in which they happened.
func momentsOf(core []histories.Operation) []instant {
	var moments []instant
	for i, op := range core {
		moments = append(moments, instant{i, op.Call, op.Invoked, true})
		if op.Return != histories.Forever {
			moments = append(moments, instant{i, op.Return, op.Returned, false})
		}
	}
	slices.SortStableFunc(moments, func(a, b instant) int {
		return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.event, b.event))
	})
	return moments
}

// spread returns the places of each operation's call and return, and the width of the diagram: half a window, or
// more where the names need it.
func spread(core []histories.Operation, moments []instant, names []string) (x [][2]px, width px) {
	x = make([][2]px, len(core))
	before := make(map[int]int) // process to its operation before
	at, last := px(0), moments[0].at
	edge := px(0)
	for _, m := range moments {
		at += 10 + 9*px(math.Log10(1+float64((m.at-last).Microseconds())))
		last = m.at
		if !m.isCall {
			x[m.op][1] = at
			continue
		}
		process := core[m.op].Process
		if previous, ok := before[process]; ok {
			at = max(at, x[previous][0]+textWidth(names[previous])+14)
		}
		before[process] = m.op
		x[m.op][0] = at
		edge = max(edge, at+textWidth(names[m.op]))
	}
	edge = max(edge, at+40)
	room := px(halfWindow - diagramLeft - 14)
	stretch := max(1, room/edge)
	for i := range x {
		x[i][0] = diagramLeft + x[i][0]*stretch
		x[i][1] = diagramLeft + x[i][1]*stretch
		if core[i].Return == histories.Forever {
			x[i][1] = diagramLeft + edge*stretch
		}
	}
	return x, diagramLeft + edge*stretch + 14
}

// bar draws an operation: its name, and below it a bar from call to return. The bar of an indeterminate operation is
// open.
func (d *diagram) bar(op histories.Operation, name string, x [2]px, y px) {
	class := "bar other"
	if op.F == "read" {
		class = "bar read"
	}
	title := []string{name, outcome(op.Type), "started at " + clock(op.Call), "returned: " + returned(op)}
	if op.Error != "" {
		title = append(title, short(oneLine(op.Error), 200))
	}
	width := max(3, x[1]-x[0])
	if op.Return == histories.Forever {
		class += " open"
		tip, middle := x[0]+width, y+31
		d.Open = append(d.Open, outline{"open", fmt.Sprintf("M%s %sl9 9l-9 9", tip, middle-9), ""})
	}
	d.Bars = append(d.Bars, box{class, strings.Join(title, ", "), x[0], y + 24, width, 14})
	d.Labels = append(d.Labels, textAt("op", "start", name, x[0], y+18))
}
