package pictures

import (
	"fmt"
	"image/color"
	"math"
	"slices"
	"time"

	"gonum.org/v1/plot/vg"
)

// Lines over time: each value is that of a part of it.

const maxParts = 120

// curve is a line of one value a part; NaN where there is none.
type curve struct {
	name   string
	pen    pen
	values []float64
}

// legendOf explains curves by a piece of each.
func legendOf(curves []curve) []key {
	var keys []key
	for _, c := range curves {
		keys = append(keys, key{func(sheet *sheet, x, y pt) { sheet.line(c.pen, x-sample/2, y, x+sample/2, y) }, c.name})
	}
	return keys
}

// drawCurve draws a value as a level line through its part of the time, joined to the next.
func (s *scene) drawCurve(sheet *sheet, c curve, p Parts, y func(float64) pt) {
	var path vg.Path
	joined := false
	for i, value := range c.values {
		if math.IsNaN(value) {
			joined = false
			continue
		}
		from, to := p.ends(i)
		if joined {
			path.Line(sheet.at(s.x(Micros(from)), y(value)))
		} else {
			path.Move(sheet.at(s.x(Micros(from)), y(value)))
		}
		path.Line(sheet.at(s.x(Micros(to)), y(value)))
		joined = true
	}
	sheet.stroke(c.pen, path)
}

// percentiles draws the latency of ok operations, each percentile as a line.
func (s *scene) percentiles() panel {
	const height = 190
	parts := s.Parts(maxParts)
	latencies := make([][]time.Duration, parts.n)
	shortest, longest := time.Second, time.Millisecond
	for i := range s.Operations {
		if op := &s.Operations[i]; op.Outcome == OK {
			part := parts.of(op.Call)
			latencies[part] = append(latencies[part], op.Took)
		}
	}
	curves := []curve{
		{name: "max", pen: pen{ink: grey, width: 0.75}},
		{name: "p99", pen: pen{ink: orange, width: 1.25, dash: []vg.Length{2, 1.5}}},
		{name: "p90", pen: pen{ink: blue, width: 1.25, dash: []vg.Length{6, 2}}},
		{name: "p50", pen: pen{ink: black, width: 2}},
	}
	for _, part := range latencies {
		slices.Sort(part)
		for i, share := range []float64{1, 0.99, 0.9, 0.5} {
			value := math.NaN()
			if len(part) > 0 {
				d := part[int(math.Ceil(share*float64(len(part))))-1]
				shortest, longest = min(shortest, d), max(longest, d)
				value = d.Seconds()
			}
			curves[i].values = append(curves[i].values, value)
		}
	}
	p := panel{
		name: "quantiles", caption: "Latency of ok operations in each " + length(parts.length),
		height: height, legend: legendOf(curves),
	}
	slices.Reverse(p.legend)
	p.draw = func(sheet *sheet, top pt) {
		l := scaleOf(shortest, longest)
		drawScale(sheet, l, top, height)
		for _, c := range curves {
			s.drawCurve(sheet, c, parts, func(seconds float64) pt { return top + pt(l.At(time.Duration(seconds*1e9)))*height })
		}
	}
	return p
}

// rate draws the operations per second, a line for each outcome.
func (s *scene) rate() panel {
	const height = 130
	parts := s.Parts(maxParts)
	curves := []curve{
		OK:   {name: kindNames[OK], pen: pen{ink: blue, width: 2}},
		Fail: {name: kindNames[Fail], pen: pen{ink: orange, width: 1.25, dash: []vg.Length{5, 2}}},
		Info: {name: kindNames[Info], pen: pen{ink: black, width: 1.25, dash: []vg.Length{1.5, 1.5}}},
	}
	highest := 0.0
	for kind, counts := range s.Ended(parts) {
		for part, n := range counts {
			from, to := parts.ends(part)
			rate := float64(n) / max(to-from, parts.length/2).Seconds() // a short last part would look like a burst
			curves[kind].values = append(curves[kind].values, rate)
			highest = max(highest, rate)
		}
	}
	most := roundCeiling(highest)
	p := panel{name: "rate", caption: "Completed operations per second, in each " + length(parts.length), height: height}
	p.legend = legendOf([]curve{curves[OK], curves[Fail], curves[Info]})
	p.draw = func(sheet *sheet, top pt) {
		y := func(rate float64) pt { return top + height*pt(1-rate/most) }
		for part := range 5 {
			rate := most * float64(part) / 4
			sheet.line(pen{ink: pale, width: 0.5}, left, y(rate), right, y(rate))
			sheet.text(plain(), black, left-5, y(rate)+3, 1, fmt.Sprintf("%g/s", rate))
		}
		for _, kind := range []Kind{Info, Fail, OK} {
			s.drawCurve(sheet, curves[kind], parts, y)
		}
	}
	return p
}

// roundCeiling returns a round number that is not below n and divides by 4.
func roundCeiling(n float64) float64 {
	for unit := 4.0; ; unit *= 10 {
		for _, times := range []float64{1, 2, 3, 4, 5, 6, 8} {
			if unit*times >= n {
				return unit * times
			}
		}
	}
}

// clocks draws the offset of each clock as a line with steps: between two polls a clock ran evenly, or jumped just
// before the second.
func (s *scene) clocks() panel {
	const height = 60
	dashes := [][]vg.Length{nil, {6, 2}, {2, 1.5}, {8, 2, 2, 2}}
	low, high := Micros(0), Micros(0)
	var pens []pen
	p := panel{name: "clocks", caption: "Clock offset of nodes relative to the checker", height: height}
	for i, clock := range s.Clocks {
		for _, point := range clock.Points {
			low, high = min(low, point[1]), max(high, point[1])
		}
		pen := pen{ink: []color.Color{black, blue, orange}[i%3], width: 1.25, dash: dashes[i%len(dashes)]}
		pens = append(pens, pen)
		p.legend = append(p.legend, key{
			func(sheet *sheet, x, y pt) { sheet.line(pen, x-sample/2, y, x+sample/2, y) }, clock.Node,
		})
	}
	p.draw = func(sheet *sheet, top pt) {
		y := func(offset Micros) pt { return top + height*pt(high-offset)/pt(high-low) }
		for _, offset := range []Micros{low, high} {
			sheet.text(plain(), black, left-5, min(max(y(offset)+3, top+7), top+height), 1,
				time.Duration(offset).Round(time.Millisecond).String())
		}
		sheet.line(pen{ink: pale, width: 0.5}, left, y(0), right, y(0))
		for i, clock := range s.Clocks {
			var path vg.Path
			path.Move(sheet.at(s.x(clock.Points[0][0]), y(clock.Points[0][1])))
			for j, point := range clock.Points[1:] {
				path.Line(sheet.at(s.x(point[0]), y(clock.Points[j][1])))
				path.Line(sheet.at(s.x(point[0]), y(point[1])))
			}
			path.Line(sheet.at(right, y(clock.Points[len(clock.Points)-1][1])))
			sheet.stroke(pens[i], path)
		}
	}
	return p
}

// length writes a round duration: 100 µs, 250 ms, 2 s.
func length(d time.Duration) string {
	switch {
	case d >= time.Second:
		return fmt.Sprintf("%g s", d.Seconds())
	case d >= time.Millisecond:
		return fmt.Sprintf("%d ms", d.Milliseconds())
	default:
		return fmt.Sprintf("%d µs", d.Microseconds())
	}
}
