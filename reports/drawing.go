package reports

import (
	"html/template"
	"math"
	"strconv"
	"strings"
)

// The diagrams of proofs are laid out as data. The template draws them, and escapes every text in them.

// halfWindow is half the width of the window of a laptop.
const halfWindow = 840

// px is a length or a place in a diagram, in pixels.
type px float64

// String writes one decimal at most.
func (p px) String() string { return strconv.FormatFloat(math.Round(float64(p)*10)/10, 'f', -1, 64) }

// box is a rectangle. Its title is shown below the pointer.
type box struct {
	Class, Title string
	X, Y, W, H   px
}

// stroke is a straight line.
type stroke struct {
	Class          string
	X1, Y1, X2, Y2 px
}

// label is a text. Anchor is SVG's: start, middle or end.
type label struct {
	Class, Anchor, Text string
	X, Y                px
}

// inks are the light colours and the strokes of each class, as attributes. They hold where a server or a mail client
// removes the page's style, which otherwise overrides them. Of several classes, the later ones hold.
var inks = map[string][]string{
	"bar": {"stroke", "#1a1d21"}, "read": {"fill", "#a9c9ef"}, "other": {"fill", "#f0b98d"},
	"open": {"stroke", "#1a1d21", "stroke-dasharray", "4 3"}, "txn": {"fill", "#f5f6f8", "stroke", "#59636e"},
	"event": {"fill", "#f5f6f8", "stroke", "#59636e"}, "guilty-event": {"stroke", "#c4202c", "stroke-width", "2.6"},
	"before": {"stroke", "#1a1d21"}, "against": {"stroke", "#c4202c", "stroke-width", "2"},
	"letter": {"font-weight", "700"}, "op": {"font-weight", "600"}, "lane-name": {"font-weight", "600"},
	"violated": {"fill", "#c4202c"}, "tick": {"fill", "#59636e"}, "name": {"fill", "#59636e"},
}

// inkOf returns the class attribute of a shape, and its inks.
func inkOf(classes string) template.HTMLAttr {
	if classes == "" {
		return ""
	}
	var names []string
	values := make(map[string]string)
	for class := range strings.FieldsSeq(classes) {
		for ink := inks[class]; len(ink) > 0; ink = ink[2:] {
			if values[ink[0]] == "" {
				names = append(names, ink[0])
			}
			values[ink[0]] = ink[1]
		}
	}
	var attributes strings.Builder
	attributes.WriteString(`class="` + classes + `"`)
	for _, name := range names {
		attributes.WriteString(" " + name + `="` + values[name] + `"`)
	}
	return template.HTMLAttr(attributes.String()) // classes and inks are ours
}

// textInkOf is inkOf for a text, whose letters have no outline.
func textInkOf(classes string) template.HTMLAttr {
	if strings.Contains(classes, "against") {
		return template.HTMLAttr(`class="` + classes + `" fill="#c4202c" font-weight="700"`)
	}
	return inkOf(classes)
}

// textAt makes a label.
func textAt(class, anchor, text string, x, y px) label {
	return label{Class: class, Anchor: anchor, Text: text, X: x, Y: y}
}

// outline is a path, in SVG's path language.
type outline struct{ Class, D, Title string }

// glyph is the average width of a character of the text, rounded up.
const glyph = 6.4

func textWidth(s string) px {
	width := px(0)
	for _, r := range s {
		if r >= 0x1100 { // scripts whose characters are about square
			width += glyph
		}
		width += glyph
	}
	return width
}

// freeRow returns the first row that is free from x on, or the one that is free earliest.
func freeRow(ends []px, x px) (row int, free bool) {
	for i, end := range ends {
		if end <= x {
			return i, true
		}
		if end < ends[row] {
			row = i
		}
	}
	return row, false
}
