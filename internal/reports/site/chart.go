package site

import (
	"fmt"
	"math"
	"strings"
	"time"
)

// chart is a small picture whose shapes stretch with its width, while texts and strokes do not. Shapes have coordinates
// from 0 to Width, and from 0, the top, to 100.
type chart struct {
	Alt    string // for screen readers
	Width  float64
	Height int // pixels
	Shapes []shape
	Labels []label
}

type shape struct {
	Class string
	D     string
	Title string
}

// label is a text at a share of width and height, in percent.
type label struct {
	X, Y   float64
	Down   int // pixels
	Anchor string
	Text   string
}

// outline builds the path of a shape.
type outline struct{ strings.Builder }

func (p *outline) dot(x, y float64) { fmt.Fprintf(p, "M%.2f %.1fh0", x, y) }

func (p *outline) line(x, y float64) {
	if p.Len() == 0 {
		fmt.Fprintf(p, "M%.2f %.1f", x, y)
		return
	}
	fmt.Fprintf(p, "L%.2f %.1f", x, y)
}

func (p *outline) box(x, y, width, height float64) {
	if height > 0 {
		fmt.Fprintf(p, "M%.2f %.1fh%.2fv%.1fh%.2fz", x, y, width, height, -width)
	}
}

// decades is a scale for times, from 100 µs at the bottom to 10 s at the top.
func decades(d time.Duration) float64 {
	const lowest, span = -4, 5
	if d <= 0 {
		return 100
	}
	return 100 - 100*min(max((math.Log10(d.Seconds())-lowest)/span, 0), 1)
}
