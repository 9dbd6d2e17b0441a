package pictures

import (
	"cmp"
	"slices"

	"gonum.org/v1/plot/vg"
)

const (
	lane     pt = 19
	laneHalf    = lane/2 - 3
)

// look is how a state of a node is drawn.
type look struct {
	state State
	name  string
	draw  func(sheet *sheet, x, y, width pt)
}

// looks are in the order in which they are drawn: the rarer state covers the more usual one.
var looks = []look{
	{Following, "not leading", func(sheet *sheet, x, y, width pt) {
		sheet.line(pen{ink: blue, width: 2}, x, y, x+width, y)
	}},
	{Seeking, "no leader known", func(sheet *sheet, x, y, width pt) {
		sheet.line(pen{ink: orange, width: 2, dash: []vg.Length{2, 2}}, x, y, x+width, y)
	}},
	{Silent, "no answer", func(sheet *sheet, x, y, width pt) { hatched(sheet, x, y, width, width) }},
	{Paused, "paused", func(sheet *sheet, x, y, width pt) { hatched(sheet, x, y, width, 0) }},
	{Down, "down", func(sheet *sheet, x, y, width pt) { hatched(sheet, x, y, width, 2*laneHalf) }},
	{Leader, "leader", func(sheet *sheet, x, y, width pt) { sheet.box(navy, x, y-laneHalf, width, 2*laneHalf) }},
	{Rival, "one of two leaders of a term", func(sheet *sheet, x, y, width pt) {
		sheet.box(red, x, y-laneHalf, width, 2*laneHalf)
		sheet.frame(pen{ink: black, width: 1.5}, x, y-laneHalf, width, 2*laneHalf)
	}},
}

// hatched draws a box with strokes across that lean to the right by lean. A box no wider than
// that stays empty.
func hatched(sheet *sheet, x, y, width, lean pt) {
	sheet.box(white, x, y-laneHalf, width, 2*laneHalf)
	var strokes vg.Path
	for at := x + 2; at+lean < x+width; at += 4 {
		strokes.Move(sheet.at(at, y+laneHalf))
		strokes.Line(sheet.at(at+lean, y-laneHalf))
	}
	sheet.stroke(pen{ink: grey, width: 0.5}, strokes)
	sheet.frame(pen{ink: grey, width: 0.75}, x, y-laneHalf, width, 2*laneHalf)
}

// leadership draws a lane for each node: what it was, which term it led, and its signs.
func (s *scene) leadership() panel {
	p := panel{
		name: "timeline", caption: cmp.Or(s.LanesTitle, "Leadership and state of the nodes over time"),
		height: max(2, pt(len(s.Nodes)))*lane + 4,
	}
	for _, look := range slices.Backward(looks) {
		if slices.ContainsFunc(s.Stays, func(stay Stay) bool { return stay.State == look.state }) {
			p.legend = append(p.legend, key{func(sheet *sheet, x, y pt) { look.draw(sheet, x-sample/2, y, sample) }, look.name})
		}
	}
	for _, exited := range []bool{true, false} {
		if slices.ContainsFunc(s.Signs, func(sign Sign) bool { return sign.Exited == exited }) {
			name := map[bool]string{true: "process exited", false: "error in the node's log"}[exited]
			p.legend = append(p.legend, key{func(sheet *sheet, x, y pt) { drawSign(sheet, exited, x, y) }, name})
		}
	}
	p.draw = func(sheet *sheet, top pt) {
		y := func(node int) pt { return top + 2 + (pt(node)+0.5)*lane }
		for node, name := range s.Nodes {
			sheet.text(plain(), black, left-5, y(node)+3, 1, fitting(plain(), name, left-8))
		}
		for _, look := range looks {
			for _, stay := range s.visible(look.state) {
				s.drawStay(sheet, look, stay, y(stay.Node))
			}
		}
		for _, sign := range s.Signs {
			if sign.At >= s.Begin {
				drawSign(sheet, sign.Exited, s.x(sign.At), y(sign.Node))
			}
		}
	}
	return p
}

// visible returns the stays of one state. Of those that share a pixel it returns the first.
func (s *scene) visible(state State) (stays []*Stay) {
	ends := make([]pt, len(s.Nodes))
	for i := range s.Stays {
		stay := &s.Stays[i]
		if end := s.x(stay.To); stay.State == state && stay.To > s.Begin && end >= ends[stay.Node]+0.5 {
			stays = append(stays, stay)
			ends[stay.Node] = max(end, s.x(stay.From)+1)
		}
	}
	return stays
}

// drawStay draws a state, never too narrow to be seen.
func (s *scene) drawStay(sheet *sheet, look look, stay *Stay, y pt) {
	from, to := s.x(stay.From), s.x(stay.To)
	look.draw(sheet, from, y, max(1, to-from))
	if stay.State != Leader && stay.State != Rival {
		return
	}
	for _, text := range stay.Names {
		if emphasis().Width(text)+4 < to-from {
			sheet.text(emphasis(), white, (from+to)/2, y+3, 0.5, text)
			break
		}
	}
}

// drawSign draws a cross for a process that exited, a triangle for an error in a log.
func drawSign(sheet *sheet, exited bool, x, y pt) {
	if exited {
		sheet.line(pen{ink: red, width: 2}, x-3.5, y-3.5, x+3.5, y+3.5)
		sheet.line(pen{ink: red, width: 2}, x-3.5, y+3.5, x+3.5, y-3.5)
		return
	}
	sheet.fill(red, [2]pt{x, y - 5}, [2]pt{x + 5, y + 4}, [2]pt{x - 5, y + 4})
}
