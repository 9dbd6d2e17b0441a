package reports

import (
	"bytes"
	"html/template"
	"time"
)

// Style returns the CSS that all pages share.
func Style() string { return pageFile("report.css") }

// Words returns the functions by which templates format values as the reports do.
func Words() template.FuncMap {
	return template.FuncMap{"clock": clock, "count": grouped, "duration": duration, "plural": plural, "sign": sign}
}

// Duration writes a duration with two or three digits.
func Duration(d time.Duration) string { return duration(d) }

// Upright replaces the characters of a page that turn the direction of the text around them, by which a name could
// change how its neighbours read.
func Upright(page []byte) []byte { return bytes.Map(upright, page) }
