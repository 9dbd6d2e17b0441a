package schedule

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/sizes"
)

// Params are the parameters of a step, by name. In a [Scene] and in [Planned] all parameters of the fault are present
// and valid, with their defaults where the step has none, so the methods below cannot fail.
type Params map[string]string

// Is reports whether a parameter has that value.
func (p Params) Is(name, value string) bool { return p[name] == value }

// Duration returns a parameter of that kind.
func (p Params) Duration(name string) time.Duration {
	d, _ := time.ParseDuration(p[name])
	return d
}

// Number returns a parameter of that kind.
func (p Params) Number(name string) float64 {
	n, _ := parseNumber(p[name])
	return n
}

// Count returns a parameter of that kind.
func (p Params) Count(name string) int64 {
	n, _ := parseCount(p[name])
	return n
}

// Size returns a parameter of that kind, in bytes.
func (p Params) Size(name string) int64 {
	n, _ := sizes.Parse(p[name])
	return n
}

// Names returns the names in a parameter that is a list, joined by commas.
func (p Params) Names(name string) []string {
	if p[name] == "" {
		return nil
	}
	return strings.Split(p[name], ",")
}

// Kind is the type of a parameter.
type Kind int

const (
	Choice   Kind = iota // one of Param.Allowed
	Duration             // 1.5s, -250ms; between Param.Least and Param.Most
	Number               // 0.5; between Param.Least and Param.Most
	Count                // a whole number between Param.Least and Param.Most
	Size                 // bytes: 4096, 64KiB, 1MiB; between Param.Least and Param.Most
	Text                 // anything; Param.Meaning describes it
)

// Param is a parameter of a fault.
type Param struct {
	Name    string
	Meaning string
	Kind    Kind
	Default string
	Allowed []string // of a Choice
	// Least and Most are the minimum and the maximum for the other kinds, written like a value. Either both are set or
	// neither is.
	Least, Most string
}

// Values describes the valid values.
func (p Param) Values() string {
	between := func(what string) string {
		if p.Least == "" {
			return what
		}
		return fmt.Sprintf("%s from %s to %s", what, p.Least, p.Most)
	}
	switch p.Kind {
	case Choice:
		return oneOf(p.Allowed)
	case Duration:
		return between("a duration with a unit")
	case Number:
		return between("a number")
	case Count:
		return between("a whole number")
	case Size:
		return between("a number of bytes")
	default:
		return "any text"
	}
}

// accepts reports whether a value is valid.
func (p Param) accepts(value string) bool {
	switch p.Kind {
	case Choice:
		return slices.Contains(p.Allowed, value)
	case Duration:
		return accepts(p, value, time.ParseDuration)
	case Number:
		return accepts(p, value, parseNumber)
	case Count:
		return accepts(p, value, parseCount)
	case Size:
		return accepts(p, value, sizes.Parse)
	default:
		return true
	}
}

// accepts reports whether a value can be parsed and is within the parameter's bounds.
func accepts[V cmp.Ordered](p Param, value string, parse func(string) (V, error)) bool {
	v, err := parse(value)
	if err != nil || p.Least == "" {
		return err == nil
	}
	least, _ := parse(p.Least) // a test verifies that the bounds of all faults can be parsed
	most, _ := parse(p.Most)
	return least <= v && v <= most
}

func parseCount(text string) (int64, error) { return strconv.ParseInt(text, 10, 64) }

func parseNumber(text string) (float64, error) {
	n, err := strconv.ParseFloat(text, 64)
	if err == nil && (math.IsNaN(n) || math.IsInf(n, 0)) {
		err = fmt.Errorf("%q is not a finite number", text)
	}
	return n, err
}

// WithDefaults returns all parameters of the fault: the given ones, and the defaults of the others.
func (a About) WithDefaults(given map[string]string) Params {
	all := make(Params, len(a.Params))
	for _, p := range a.Params {
		all[p.Name] = p.Default
	}
	maps.Copy(all, given)
	return all
}

// validate returns the first of the given parameters that the fault does not take.
func (a About) validate(given map[string]string) *Error {
	for _, name := range slices.Sorted(maps.Keys(given)) {
		i := slices.IndexFunc(a.Params, func(p Param) bool { return p.Name == name })
		if i < 0 {
			allowed := "no parameters for this fault"
			if len(a.Params) > 0 {
				names := lists.Map(a.Params, func(p Param) string { return p.Name })
				allowed = oneOfInstead(name, names)
			}
			return &Error{Key: "params", Value: name, Allowed: allowed}
		}
		if !a.Params[i].accepts(given[name]) {
			return &Error{Key: "params." + name, Value: given[name], Allowed: a.Params[i].Values()}
		}
	}
	return nil
}
