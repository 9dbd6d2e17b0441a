// Package mistakes explains errors in YAML files and command lines to their author: libraries
// describe them with Go types.
package mistakes

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
)

var (
	unknownKey = lazy.Compile(`^field (.+) not found in type (\S+)$`)
	wrongValue = lazy.Compile("^cannot construct !!(\\w+)(?: `(.*)`)? into (.+)$")
)

// InYAML explains why a YAML file could not be decoded into a value of that type.
func InYAML(err error, decoded reflect.Type) error {
	if errors.Is(err, io.EOF) {
		return errors.New("the file is empty")
	}
	failures, isMismatch := errors.AsType[*yaml.LoadErrors](err)
	if !isMismatch {
		return err
	}
	types := make(map[string]reflect.Type)
	collectTypes(types, decoded)
	texts := make([]string, len(failures.Errors))
	for i, failure := range failures.Errors {
		texts[i] = reword(failure.Message, types)
		if failure.Mark.Line > 0 {
			texts[i] = fmt.Sprintf("line %d: %s", failure.Mark.Line, texts[i])
		}
	}
	return errors.New(strings.Join(texts, "; "))
}

// reword replaces the Go types in a message of the decoder.
func reword(message string, types map[string]reflect.Type) string {
	if m := unknownKey.FindStringSubmatch(message); m != nil && types[m[2]] != nil {
		return fmt.Sprintf("unknown key %q; %s", m[1], Suggest(m[1], keys(types[m[2]])))
	}
	m := wrongValue.FindStringSubmatch(message)
	if m == nil {
		return message
	}
	tag, value, goType := m[1], m[2], m[3]
	message = fmt.Sprintf("%s, want %s", describeValue(tag, value), describeType(goType, types))
	if tag == "str" && fitsWithoutQuotes(value, goType) {
		message += " without quotes"
	}
	return message
}

// fitsWithoutQuotes reports whether a text would be a value of a Go type if it had no quotes. The decoder shortens a
// long text, and ends it with three dots.
func fitsWithoutQuotes(text, goType string) bool {
	var value any
	if yaml.Unmarshal([]byte(strings.TrimSuffix(text, "...")), &value) != nil {
		return false
	}
	switch value.(type) {
	case bool:
		return goType == "bool"
	case int:
		return strings.HasPrefix(goType, "int") || strings.HasPrefix(goType, "uint") || strings.HasPrefix(goType, "float")
	case float64:
		return strings.HasPrefix(goType, "float")
	}
	return false
}

// collectTypes collects the struct types that a type contains, by the names that errors use.
func collectTypes(found map[string]reflect.Type, t reflect.Type) {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		collectTypes(found, t.Elem())
	case reflect.Struct:
		if found[t.String()] != nil {
			return
		}
		found[t.String()] = t
		for field := range t.Fields() {
			collectTypes(found, field.Type)
		}
	}
}

// describeValue describes a value in the file.
func describeValue(tag, text string) string {
	switch tag {
	case "seq":
		return "a list"
	case "map":
		return "keys with values"
	}
	return fmt.Sprintf("%q", text)
}

// describeType describes the values that a Go type accepts.
func describeType(goType string, types map[string]reflect.Type) string {
	switch {
	case goType == "time.Duration":
		return "a duration with a unit, such as 500ms or 30s"
	case goType == "bool":
		return "true or false"
	case strings.HasPrefix(goType, "int"), strings.HasPrefix(goType, "uint"):
		return "a whole number"
	case strings.HasPrefix(goType, "float"):
		return "a number"
	case strings.HasPrefix(goType, "[]"):
		return "a list"
	case types[goType] != nil:
		return "keys with values: " + strings.Join(keys(types[goType]), ", ")
	case strings.HasPrefix(goType, "map["):
		return "keys with values"
	}
	return "a text"
}

// keys returns the sorted keys of a YAML file that is decoded into a type.
func keys(t reflect.Type) []string {
	fields := maps.Collect(yamlfile.Fields(t))
	return slices.Sorted(maps.Keys(fields))
}

// Suggest returns the known name that was probably meant, or all of them if none is close.
func Suggest(name string, known []string) string {
	if meant, found := Nearest(name, known); found {
		return fmt.Sprintf("did you mean %q?", meant)
	}
	return ThereAre(known)
}

// ThereAre lists names.
func ThereAre(names []string) string { return "there are " + strings.Join(names, ", ") }

// Nearest returns the known name that is closest to name, and whether it is close enough to have
// been meant.
func Nearest(name string, known []string) (string, bool) {
	if len(known) == 0 {
		return "", false
	}
	distance := func(to string) int { return edits(letters(name), letters(to)) }
	closest := slices.MinFunc(known, func(a, b string) int {
		return cmp.Or(distance(a)-distance(b), edits(name, a)-edits(name, b))
	})
	return closest, distance(closest) <= max(1, len(closest)/3)
}

// letters returns a name without what differs between conventions, as in time-limit, time_limit and timeLimit.
func letters(name string) string {
	return strings.NewReplacer("-", "", "_", "").Replace(strings.ToLower(name))
}

// edits returns the number of letters to insert, delete, replace or swap with their neighbour to turn one word into the
// other (optimal string alignment distance).
func edits(a, b string) int {
	// The distances from three prefixes of a, each one letter longer, to each prefix of b.
	older, old, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		older, old, row = old, row, older
		row[0] = i + 1
		for j := range len(b) {
			replaced := old[j]
			if a[i] != b[j] {
				replaced++
			}
			row[j+1] = min(replaced, row[j]+1, old[j+1]+1)
			if i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j] {
				row[j+1] = min(row[j+1], older[j-1]+1)
			}
		}
	}
	return row[len(b)]
}
