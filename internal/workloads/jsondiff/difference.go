package jsondiff

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// Difference is one way in which two documents differ.
type Difference struct {
	Path Path
	Kind Kind
	A, B string // the two values as JSON, or the two lengths
}

// Kind says what differs at a path. Its value begins the description of the place.
type Kind string

// The kinds of differences. The elements of arrays whose lengths differ are not compared.
const (
	Value    Kind = ""
	Presence Kind = "the presence of "
	Length   Kind = "the length of "
	Order    Kind = "the order of "
)

// Place describes where the documents differ, as in "the length of jobs.k3". whole is the name of a document.
func (d Difference) Place(whole string) string {
	place := words.SafeLine(secrets.Hide(cmp.Or(d.Path.text, whole)), maxShown)
	if d.Kind == Presence { // one of the values says that
		return place
	}
	return string(d.Kind) + place
}

// changingPart matches what distinguishes the elements of a collection: an identifier in hexadecimal, or a number.
var changingPart = lazy.Compile(`\b[0-9a-fA-F]{8}[0-9a-fA-F-]*\b|\d+`)

// Field is like [Difference.Place], but is the same for all elements of a collection, as in "jobs.k*.age".
func (d Difference) Field(whole string) string {
	return string(d.Kind) + cmp.Or(changingPart.ReplaceAllString(d.Path.text, "*"), whole)
}

const maxShown = 120 // characters

// Shown returns both values for people, without secrets. Long ones begin shortly before their first difference.
func (d Difference) Shown() (a, b string) {
	a, b = secrets.Hide(d.A), secrets.Hide(d.B)
	common := 0
	for common < min(len(a), len(b)) && a[common] == b[common] {
		common++
	}
	if common > maxShown/2 {
		a = "…" + strings.ToValidUTF8(a[common-maxShown/4:], "")
		b = "…" + strings.ToValidUTF8(b[common-maxShown/4:], "")
	}
	return words.SafeLine(a, maxShown), words.SafeLine(b, maxShown)
}

// Path is a position in a document. The zero value is the whole document.
type Path struct {
	text    string // names and indexes, separated by dots
	depth   int
	InArray bool
}

func (p Path) String() string { return p.text }

// Name returns the last name or index of the path.
func (p Path) Name() string { return p.text[strings.LastIndexByte(p.text, '.')+1:] }

// ToLower returns the path in lower case.
func (p Path) ToLower() Path {
	p.text = strings.ToLower(p.text)
	return p
}

func (p Path) member(name string) Path {
	if p.text != "" {
		p.text += "."
	}
	p.text += name
	p.depth++
	return p
}

func (p Path) element(index int) Path {
	p.InArray = true
	return p.member(strconv.Itoa(index))
}

// IsWithin reports whether the path contains a pattern such as "age" or "jobs.*.age", in which * stands for one step.
func (p Path) IsWithin(pattern string) bool {
	wanted := strings.Split(pattern, ".")
	for steps := strings.Split(p.text, "."); len(steps) >= len(wanted); steps = steps[1:] {
		matches := true
		for i, name := range wanted {
			matches = matches && (name == "*" || name == steps[i])
		}
		if matches {
			return true
		}
	}
	return false
}
