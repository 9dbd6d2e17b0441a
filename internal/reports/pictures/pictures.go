// Package pictures draws a finished run as pictures: the latency of its operations, its percentiles over time, the rate
// of each outcome, and leadership over time. Each is an SVG and a PNG for mails and tickets; one SVG with all of them
// is the time axis of the report's page where no script runs. All have the same time axis, the faults as bands, and a
// legend, and can be read without colours.
//
// The same run gives the same bytes.
package pictures

import (
	"bytes"
	"fmt"
	"time"
)

// File is one picture in one format.
type File struct {
	Name string // such as "latency.svg"
	Data []byte
}

// Draw draws each picture of a run.
func Draw(t *Timeline) ([]File, error) {
	s := &scene{t}
	var files []File
	for _, p := range []panel{s.latency(), s.percentiles(), s.rate(), s.leadership()} {
		sheet := s.draw(true, p)
		svg, err := sheet.svg()
		if err != nil {
			return nil, fmt.Errorf("draw %s: %w", p.name, err)
		}
		png, err := sheet.png()
		if err != nil {
			return nil, fmt.Errorf("draw %s: %w", p.name, err)
		}
		files = append(files, File{p.name + ".svg", svg}, File{p.name + ".png", png})
	}
	return files, nil
}

// Inline draws the whole timeline as an <svg> element for a page that names the run itself.
func Inline(t *Timeline) ([]byte, error) {
	s := &scene{t}
	panels := []panel{s.latency(), s.rate()}
	if len(t.Clocks) > 0 {
		panels = append(panels, s.clocks())
	}
	svg, err := s.draw(false, append(panels, s.leadership())...).svg()
	return svg[max(0, bytes.Index(svg, []byte("<svg"))):], err
}

// scene draws a timeline.
type scene struct{ *Timeline }

// panel is what is different in each picture.
type panel struct {
	name, caption string
	height        pt
	legend        []key
	draw          func(s *sheet, top pt)
}

// key is an entry of a legend: a sample, drawn around its middle, and what it means.
type key struct {
	sample func(s *sheet, x, y pt)
	text   string
}

const (
	left   pt = 52 // of the time axis
	right     = sheetWidth - 14
	sample pt = 20 // the width of a legend's sample

	captionRow pt = 14
	ticksRow   pt = 17
	wallRow    pt = 11
	legendRow  pt = 14
)

// x is the place of a time on the axis.
func (s *scene) x(at Micros) pt {
	at = min(max(at, s.Begin), s.End)
	return left + pt(float64(at-s.Begin)/float64(s.End-s.Begin))*(right-left)
}

// draw draws panels below each other. A titled sheet names the run and its verdict, and is also a raster.
func (s *scene) draw(titled bool, panels ...panel) *sheet {
	why := wrapped(plain(), s.Headline, sheetWidth-20, 2)
	head := pt(2)
	if titled {
		head = 24 + pt(len(why))*12
	}
	names := s.layIncidents()
	top := head + pt(min(len(names), 1))*incidentRow + s.faultsHeight()
	last := len(panels) - 1
	panels[last].legend = append(panels[last].legend, s.commonLegend()...)
	bottom := top
	for _, p := range panels {
		bottom += captionRow + p.height + s.ticksHeight() + pt(len(layLegend(p.legend)))*legendRow + 8
	}
	sheet := newSheet(bottom, titled)
	if titled {
		s.titles(sheet, why)
	}
	for _, name := range names {
		sheet.text(plain(), name.ink, name.x, head+9, 0, name.text)
	}
	s.drawFaults(sheet, top-s.faultsHeight())
	for _, p := range panels {
		top = s.drawPanel(sheet, p, top)
	}
	return sheet
}

func (s *scene) titles(sheet *sheet, why []string) {
	ink := black
	if s.Invalid {
		ink = red
	}
	sheet.text(heading(), ink, 10, 16, 0, fitting(heading(), s.Title, sheetWidth-20))
	for i, line := range why {
		sheet.text(plain(), black, 10, 29+pt(i)*12, 0, line)
	}
}

// drawPanel returns where the next one begins.
func (s *scene) drawPanel(sheet *sheet, p panel, y pt) pt {
	sheet.text(emphasis(), grey, left, y+captionRow-4, 0, p.caption)
	top := y + captionRow
	bottom := top + p.height
	s.drawBands(sheet, top, bottom)
	s.timeAxis(sheet, top, bottom)
	p.draw(sheet, top)
	s.drawIncidents(sheet, top, bottom)
	sheet.frame(pen{ink: grey, width: 0.75}, left, top, right-left, p.height)
	y = bottom + s.ticksHeight() + 6
	for _, row := range layLegend(p.legend) {
		x := left
		for _, k := range row {
			k.sample(sheet, x+sample/2, y)
			sheet.text(plain(), black, x+sample+4, y+3, 0, k.text)
			x += k.width()
		}
		y += legendRow
	}
	return y + 2
}

func (s *scene) timeAxis(sheet *sheet, top, bottom pt) {
	begin, end := time.Duration(s.Begin), time.Duration(s.End)
	step := RoundStep(end-begin, 10)
	for t := (begin + step - 1).Truncate(step); t <= end; t += step {
		x := s.x(Micros(t))
		sheet.line(pen{ink: pale, width: 0.5}, x, top, x, bottom)
		sheet.line(pen{ink: grey, width: 0.75}, x, bottom, x, bottom+3)
		sheet.text(plain(), black, x, bottom+13, 0.5, fmt.Sprintf("%g s", float64(t.Milliseconds())/1000))
		if !s.Zero.IsZero() && t/step%2 == 0 { // each second tick has room
			text := s.Zero.Add(t).Format("15:04:05.000 UTC")
			sheet.text(plain(), grey, min(x, sheetWidth-2-plain().Width(text)/2), bottom+13+wallRow, 0.5, text)
		}
	}
}

func (s *scene) ticksHeight() pt {
	if s.Zero.IsZero() {
		return ticksRow
	}
	return ticksRow + wallRow
}

func (k *key) width() pt { return sample + 4 + plain().Width(k.text) + 16 }

// layLegend puts the entries of a legend into rows that fit the sheet.
func layLegend(legend []key) (rows [][]key) {
	var free pt
	for _, k := range legend {
		if len(rows) == 0 || k.width() > free {
			rows, free = append(rows, nil), right-left+16
		}
		rows[len(rows)-1] = append(rows[len(rows)-1], k)
		free -= k.width()
	}
	return rows
}
