package pictures

import (
	"image/color"
	"slices"

	"gonum.org/v1/plot/vg"
)

const (
	faultRow     pt  = 12
	maxFaultRows int = 5
	nameWidth    pt  = 150 // at most
	incidentRow  pt  = 12
	maxIncidents int = 50 // lines
)

// Arrange gives each fault the row of its bar and name: the first that is free, or else the one that is free earliest.
func (t *Timeline) Arrange() {
	s := &scene{t}
	var ends [maxFaultRows]pt
	for i := range t.Faults {
		f := &t.Faults[i]
		if f.Over < t.Begin {
			continue
		}
		from, to := s.nameOf(f)
		for row, end := range ends {
			if end <= from {
				f.Row = row
				break
			}
			if end < ends[f.Row] {
				f.Row = row
			}
		}
		ends[f.Row] = max(ends[f.Row], to, s.x(f.Over)) + 5
	}
}

// nameOf returns where the name of a fault begins and ends.
func (s *scene) nameOf(f *Fault) (from, to pt) {
	width := min(plain().Width(f.Name), nameWidth)
	from = min(s.x(f.Inject), right-width)
	return from, from + width
}

func (s *scene) faultsHeight() pt {
	rows := 0
	for i := range s.Faults {
		if s.Faults[i].Over >= s.Begin {
			rows = max(rows, s.Faults[i].Row+1)
		}
	}
	return pt(rows) * faultRow
}

// drawFaults draws a bar with its name for each fault: thin from its injection until it was healed, thick while it was
// active, broken where it did not take effect. A name that would cover another is left out.
func (s *scene) drawFaults(sheet *sheet, top pt) {
	var whole, active, missed vg.Path
	for i := range s.Faults {
		f := &s.Faults[i]
		if f.Over < s.Begin {
			continue
		}
		y := top + pt(f.Row+1)*faultRow - 2
		from, to := s.x(f.Inject), s.x(f.Over)
		if f.Landed == Never {
			sheet.addLine(&missed, from, y, max(to, from+6), y)
			continue
		}
		sheet.addLine(&whole, from, y, to, y)
		sheet.addLine(&active, s.x(f.Landed), y, max(to, s.x(f.Landed)+1.5), y)
	}
	sheet.stroke(pen{ink: brown, width: 1.5, dash: []vg.Length{2, 2}}, missed)
	sheet.stroke(pen{ink: brown, width: 0.75}, whole)
	sheet.stroke(pen{ink: brown, width: 2}, active)
	for _, name := range s.faultNames() {
		sheet.text(plain(), black, name.x, top+pt(name.row+1)*faultRow-4, 0, name.text)
	}
}

// faultName is the name of a fault above its bar.
type faultName struct {
	text string
	x    pt
	row  int
}

// faultNames returns the names that cover no other.
func (s *scene) faultNames() (names []faultName) {
	var ends [maxFaultRows]pt
	for i := range s.Faults {
		f := &s.Faults[i]
		if from, to := s.nameOf(f); f.Over >= s.Begin && from >= ends[f.Row] {
			names = append(names, faultName{fitting(plain(), f.Name, nameWidth), from, f.Row})
			ends[f.Row] = to + 5
		}
	}
	return names
}

// drawBands shades the time in which faults were active: a full line where one took effect, a broken one where it was
// healed.
func (s *scene) drawBands(sheet *sheet, top, bottom pt) {
	var bands, begun, healed vg.Path
	for i := range s.Faults {
		f := &s.Faults[i]
		if f.Landed == Never || f.Over < s.Begin {
			continue
		}
		from, to := s.x(f.Landed), s.x(f.Over)
		bands = append(bands, sheet.rectangle(from, top, max(to-from, 0.75), bottom-top).Path()...)
		if f.Landed >= s.Begin {
			sheet.addLine(&begun, from, top, from, bottom)
		}
		if f.Healed != Never {
			sheet.addLine(&healed, to, top, to, bottom)
		}
	}
	sheet.SetColor(shade)
	sheet.Fill(bands)
	sheet.stroke(pen{ink: brown, width: 0.75}, begun)
	sheet.stroke(pen{ink: brown, width: 0.75, dash: []vg.Length{3, 2}}, healed)
}

// incidentName is the name of an incident, above the picture.
type incidentName struct {
	text string
	ink  color.Color
	x    pt
}

// layIncidents places the names that cover no other, those of violations first.
func (s *scene) layIncidents() []incidentName {
	var names []incidentName
	var taken [][2]pt
	for _, m := range s.drawnIncidents() {
		text, ink := fitting(plain(), m.Text, (right-left)/2), grey
		if m.Violates {
			ink = red
		}
		width := plain().Width(text)
		for _, from := range []pt{s.x(m.At), s.x(m.At) - width} {
			covers := func(other [2]pt) bool { return from < other[1]+8 && other[0] < from+width+8 }
			if from >= left && from+width <= right && !slices.ContainsFunc(taken, covers) {
				taken = append(taken, [2]pt{from, from + width})
				names = append(names, incidentName{text, ink, from})
				break
			}
		}
	}
	return names
}

func (s *scene) drawnIncidents() []Incident {
	within := slices.DeleteFunc(slices.Clone(s.Incidents), func(m Incident) bool { return m.At < s.Begin || m.At > s.End })
	return within[:min(len(within), maxIncidents)]
}

func (s *scene) drawIncidents(sheet *sheet, top, bottom pt) {
	for _, m := range s.drawnIncidents() {
		x := s.x(m.At)
		if !m.Violates {
			sheet.line(pen{ink: grey, width: 0.75, dash: []vg.Length{1, 2}}, x, top, x, bottom)
			continue
		}
		sheet.line(pen{ink: red, width: 1.25}, x, top, x, bottom)
		violationSign(sheet, x, top+7)
	}
}

// violationSign is a triangle whose tip is at x and y.
func violationSign(sheet *sheet, x, y pt) {
	sheet.fill(red, [2]pt{x, y}, [2]pt{x - 4, y - 7}, [2]pt{x + 4, y - 7})
}

// commonLegend explains what every picture of this run has.
func (s *scene) commonLegend() []key {
	var keys []key
	if slices.ContainsFunc(s.Faults, func(f Fault) bool { return f.Landed != Never && f.Over >= s.Begin }) {
		keys = append(keys, key{func(sheet *sheet, x, y pt) {
			sheet.box(shade, x-8, y-4, 16, 8)
			sheet.line(pen{ink: brown, width: 0.75}, x-8, y-4, x-8, y+4)
			sheet.line(pen{ink: brown, width: 0.75, dash: []vg.Length{3, 2}}, x+8, y-4, x+8, y+4)
		}, "active fault, until healed"})
	}
	if slices.ContainsFunc(s.drawnIncidents(), func(m Incident) bool { return m.Violates }) {
		keys = append(keys, key{func(sheet *sheet, x, y pt) {
			sheet.line(pen{ink: red, width: 1.25}, x, y-4, x, y+5)
			violationSign(sheet, x, y+2)
		}, "violation"})
	}
	return keys
}
