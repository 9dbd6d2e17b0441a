package reports

import (
	"fmt"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

// cycle is a diagram of a cycle of dependencies: the transactions below each other, an arrow down for each dependency,
// and one that leads back up.
type cycle struct {
	Width, Height px
	Boxes         []box
	Labels        []label
	Arrows        []outline
}

const (
	txnWidth   = 560
	txnStepMin = 46 // between two transactions
	boldText   = 1.12
	textLine   = 16
	microLines = 4 // of a transaction's text
	maxCycle   = 12
)

// isCycle reports whether the steps of a violation lead through all its operations and back.
func isCycle(v checkers.Violation) bool {
	if len(v.Order) != len(v.Core) || len(v.Core) < 2 || len(v.Core) > maxCycle {
		return false
	}
	for i, step := range v.Order {
		if step.From != i || step.To != (i+1)%len(v.Core) || step.Contradicts {
			return false
		}
	}
	return true
}

func drawCycle(core []histories.Operation, order []checkers.Precedence) *cycle {
	c := &cycle{}
	const left, top = 6, 8
	const right = left + txnWidth
	y, bend := px(top), px(right+46)
	var middles []px
	for i, op := range core {
		lines := wrapped(steps(op), txnWidth-20, microLines)
		height := px(len(lines)+1)*textLine + 14
		c.Boxes = append(c.Boxes, box{
			"txn", outcome(op.Type) + ", started at " + clock(op.Call) + ", returned: " + returned(op),
			left, y, txnWidth, height,
		})
		head := fmt.Sprintf("T%d  process %d", op.Invoked, op.Process)
		if op.Node != "" {
			head += " on " + short(op.Node, 20)
		}
		c.Labels = append(c.Labels, textAt("op", "start", head, left+10, y+19),
			textAt("tick", "end", clock(op.Call)+" – "+returned(op), right-10, y+19))
		for n, line := range lines {
			c.Labels = append(c.Labels, textAt("micro", "start", line, left+10, y+19+px(n+1)*textLine))
		}
		middles = append(middles, y+height/2)
		y += height
		if i < len(core)-1 {
			const x = left + 60
			c.Arrows = append(c.Arrows, arrowTo("before", order[i].Why, x, y, x, y+txnStepMin/2, x, y+txnStepMin-2))
			text := stepLabel(i) + "  " + edge(order[i])
			c.Labels = append(c.Labels, textAt("edge", "start", text, x+14, y+txnStepMin/2+4))
			bend = max(bend, x+14+textWidth(text)*boldText+12)
			y += txnStepMin
		}
	}
	last := len(core) - 1
	back := edge(order[last])
	up := arrowTo("against", order[last].Why, right+20, middles[0], right+12, middles[0], right+2, middles[0])
	up.D = fmt.Sprintf("M%s %sH%sV%sH%s", px(right), middles[last], bend, middles[0], px(right+10)) + up.D
	c.Arrows = append(c.Arrows, up)
	c.Labels = append(c.Labels, textAt("edge violated", "start", stepLabel(last)+"  "+back, bend+10,
		(middles[0]+middles[last])/2),
		textAt("edge violated", "start", "✗ closes the cycle", bend+10, (middles[0]+middles[last])/2+textLine))
	c.Width, c.Height = bend+20+max(textWidth(back)*boldText+30, 160), y+8
	return c
}

// meaning returns the common name of an anomaly, "" if it has none.
func meaning(kind string) string {
	for suffix, which := range map[string]string{"-process": ", by process order", "-realtime": ", by real-time order"} {
		if plain, is := strings.CutSuffix(kind, suffix); is && checkers.CommonName(plain) != "" {
			return checkers.CommonName(plain) + which
		}
	}
	return checkers.CommonName(kind)
}

// edge describes a dependency: its kind in Adya's terms, the key and the values.
func edge(step checkers.Precedence) string {
	text := string(step.Kind)
	if words := map[checkers.PrecedenceKind]string{
		checkers.ByRealTime: "real time: returned before the next one started",
		checkers.ByProcess:  "process order: the same process",
		checkers.WriteRead:  "wr: the next one read this write", checkers.WriteWrite: "ww: the next one overwrote this write",
		checkers.ReadWrite: "rw: the next one overwrote what this one read",
	}[step.Kind]; words != "" {
		text = words
	}
	if step.Key != "" {
		text += ", key " + short(step.Key, 24)
	}
	if step.Values != "" {
		text += ": " + short(step.Values, 30)
	}
	return text
}

// steps writes the micro-operations of a transaction.
func steps(op histories.Operation) string {
	if strings.HasPrefix(op.F, "etcd-") { // its response does not repeat the request
		return fmt.Sprintf("%s → %s", op.Input, op.Output)
	}
	value := op.Output
	if op.Type != histories.OK {
		value = op.Input
	}
	list, _ := value.Micros()
	return lists.Join(list, "; ", func(m histories.Micro) string { return microText(m, op.Type == histories.OK) })
}

// microText writes a micro-operation, and the result of a read where it is known.
func microText(m histories.Micro, known bool) string {
	switch {
	case m.F == "append":
		return fmt.Sprintf("append %s to %s", m.Value, m.Key)
	case slices.Contains([]string{"send", "poll", "commit", "assign", "put", "delete"}, m.F):
		return strings.TrimSuffix(fmt.Sprintf("%s %s %s", m.F, m.Key, m.Value), " null")
	case m.F == "w":
		return fmt.Sprintf("%s := %s", m.Key, m.Value)
	case !known:
		return "read " + m.Key
	case m.Value.IsNil():
		return fmt.Sprintf("read %s: nothing", m.Key)
	}
	text := m.Value.String()
	if list, is := m.Value.Ints(); is && len(list) > 8 { // the newest elements are at the end
		text = "[… " + strings.TrimPrefix(histories.Ints(list[len(list)-6:]...).String(), "[") +
			fmt.Sprintf(" (%d elements)", len(list))
	}
	return fmt.Sprintf("read %s: %s", m.Key, text)
}

// wrapped breaks a text into lines of a width, at most that number of them.
func wrapped(text string, width px, most int) []string {
	lines := []string{""}
	for word := range strings.FieldsSeq(text) {
		room := int((width - 12) / glyph)
		word = short(word, max(8, room))
		last := &lines[len(lines)-1]
		switch {
		case *last == "":
			*last = word
		case textWidth(*last+" "+word) <= width:
			*last += " " + word
		case len(lines) == most:
			*last += " …"
			return lines
		default:
			lines = append(lines, word)
		}
	}
	return slices.DeleteFunc(lines, func(line string) bool { return line == "" })
}
