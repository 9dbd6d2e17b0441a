package reports

import (
	"bytes"
	"html/template"
)

// Style returns the CSS that all pages share.
func Style() string { return pageFile("report.css") }

// Words returns the functions by which templates format values as the reports do.
func Words() template.FuncMap {
	return template.FuncMap{"clock": clock, "count": grouped, "duration": duration, "plural": plural, "sign": sign}
}

// Upright replaces the characters of a page that turn the direction of the text around them, by which a name could
// change how its neighbours read.
func Upright(page []byte) []byte { return bytes.Map(upright, page) }
