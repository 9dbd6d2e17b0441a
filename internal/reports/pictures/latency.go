package pictures

import (
	"fmt"
	"math"
	"slices"
	"time"

	"gonum.org/v1/plot/vg"
)

// drawScale draws the decades of a scale and their names.
func drawScale(sheet *sheet, l Scale, top, height pt) {
	line := func(share float64, name string) {
		y := top + pt(share)*height
		sheet.line(pen{ink: pale, width: 0.5}, left, y, right, y)
		sheet.text(plain(), black, left-5, y+3, 1, name)
	}
	for exponent := l.Low; exponent <= l.High; exponent++ {
		d := time.Duration(math.Round(math.Pow(10, exponent+9)))
		line(l.At(d), length(d))
	}
	if l.Strip > 0 {
		line(l.At(-1), "no end")
	}
}

var kindNames = [...]string{Fail: "fail", OK: "ok", Info: "indeterminate", Proof: "part of the proof"}

// mark is one operation in the picture of latencies.
type mark struct {
	kind Kind
	x, y pt
}

const (
	finest   pt  = 1.5  // the smallest cell in which marks of one kind become one
	maxMarks int = 6000 // above which the cells grow
)

func (s *scene) latency() panel {
	const height = 230
	marks := s.marks(height)
	p := panel{name: "latency", caption: "Latency of each operation, by start time", height: height}
	if len(marks) < len(s.Operations) {
		p.caption += fmt.Sprintf(" (%d of %d drawn, overlapping ones once)", len(marks), len(s.Operations))
	}
	var byKind [len(kindNames)][]mark
	for _, m := range marks {
		byKind[m.kind] = append(byKind[m.kind], m)
	}
	for _, k := range []Kind{OK, Fail, Info, Proof} {
		if len(byKind[k]) > 0 {
			p.legend = append(p.legend, key{
				func(sheet *sheet, x, y pt) { drawMarks(sheet, []mark{{k, x, y}}, 0) }, kindNames[k],
			})
		}
	}
	p.draw = func(sheet *sheet, top pt) {
		drawScale(sheet, s.Latency, top, height)
		for _, marks := range byKind {
			drawMarks(sheet, marks, top)
		}
	}
	return p
}

// marks lays the operations out. Of overlapping marks of one kind the first is left, and there are no more than
// maxMarks besides those of proofs; so every outlier stays.
func (s *scene) marks(height pt) []mark {
	var proof []mark
	marks := make([]mark, 0, len(s.Operations))
	for i := range s.Operations {
		op := &s.Operations[i]
		m := mark{op.Kind(), s.x(Micros(op.Call)), pt(s.Latency.At(op.Took)) * height}
		if op.Proof {
			proof = append(proof, m)
		} else {
			marks = append(marks, m)
		}
	}
	marks = thin(marks, finest)
	for cell := finest; len(marks) > maxMarks; {
		cell *= 1.3
		marks = thin(marks, cell)
	}
	return append(marks, proof...)
}

// thin keeps the first mark of each kind in each cell.
func thin(marks []mark, cell pt) []mark {
	type place struct {
		kind        Kind
		column, row int16
	}
	taken := make(map[place]bool)
	var kept []mark
	for _, m := range marks {
		at := place{m.kind, int16(m.x / cell), int16(m.y / cell)}
		if !taken[at] {
			taken[at] = true
			kept = append(kept, m)
		}
	}
	return kept
}

// drawMarks draws marks of one kind: dots, squares, crosses, diamonds. They are taken from the
// right to the left: so the rasterizer, which keeps each line of pixels as a list from left to
// right, finds the place of each at the list's beginning.
func drawMarks(sheet *sheet, marks []mark, top pt) {
	if len(marks) == 0 {
		return
	}
	var path vg.Path
	for _, m := range slices.Backward(marks) {
		x, y := m.x, m.y+top
		corners := func(corners ...vg.Point) {
			path.Move(corners[0])
			for _, c := range corners[1:] {
				path.Line(c)
			}
		}
		switch m.kind {
		case OK:
			corners(sheet.at(x-0.9, y), sheet.at(x+0.9, y))
		case Fail:
			corners(sheet.at(x-1.4, y-1.4), sheet.at(x+1.4, y-1.4), sheet.at(x+1.4, y+1.4), sheet.at(x-1.4, y+1.4))
			path.Close()
		case Info:
			corners(sheet.at(x-2.5, y-2.5), sheet.at(x+2.5, y+2.5))
			corners(sheet.at(x-2.5, y+2.5), sheet.at(x+2.5, y-2.5))
		default:
			corners(sheet.at(x, y-4.5), sheet.at(x+4.5, y), sheet.at(x, y+4.5), sheet.at(x-4.5, y))
			path.Close()
		}
	}
	switch marks[0].kind {
	case OK:
		sheet.stroke(pen{ink: blue, width: 1.8}, path)
	case Fail:
		sheet.stroke(pen{ink: orange, width: 0.6}, path)
	case Info:
		sheet.stroke(pen{ink: black, width: 1}, path)
	default:
		sheet.SetColor(red)
		sheet.Fill(path)
		sheet.stroke(pen{ink: white, width: 0.75}, path)
	}
}
