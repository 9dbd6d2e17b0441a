package porcupinejson

import (
	"slices"
	"strings"
)

// dialect is a pair of structs whose source says what the numbers of operations mean.
type dialect struct {
	name            string
	inputs, outputs string            // the normal names of all fields; omitempty may leave some out
	mark            string            // a field that must be there
	texts           bool              // values are strings, not integers
	operations      map[string]string // by number
	note            string
}

var (
	keyValue = &dialect{
		name: "the key-value structs of Porcupine's tests and of MIT 6.824", inputs: "op key value", outputs: "value",
		mark: "key", texts: true,
		operations: map[string]string{"0": "read", "1": "write", "2": "append", "3": "append-returning-old"},
	}
	versionedKeyValue = &dialect{
		name: "the structs of MIT 6.5840 with versions", inputs: "op key value version", outputs: "value version err",
		mark: "version", texts: true, operations: map[string]string{"0": "read", "1": "write"},
	}
	swapRegister = &dialect{
		name: "the structs of Porcupine's test of etcd", inputs: "op arg1 arg2", outputs: "ok exists value unknown",
		mark: "arg1", operations: map[string]string{"0": "read", "1": "write", "2": "cas"},
		note: "a write has its value in Arg1",
	}
	plainRegister = &dialect{
		name: "the struct of Porcupine's register", inputs: "op value", outputs: normal(itself), mark: normal(itself),
		operations: map[string]string{"false": "write", "true": "read"}, note: "the register begins with 0",
	}
	set = &dialect{
		name: "the structs of Porcupine's set", inputs: "op value", outputs: "values unknown", mark: "values",
		operations: map[string]string{"false": "read", "true": "add"},
	}
	unknownDialect = &dialect{}
)

// dialect returns the known structs that have all the fields of the file, with values of the same type.
func (f *file) dialect(uses map[string]*use) *dialect {
	for _, d := range []*dialect{keyValue, versionedKeyValue, swapRegister, plainRegister, set} {
		fits, marked := true, false
		for _, side := range []struct {
			found fields
			known string
		}{{f.inputs, d.inputs}, {f.outputs, d.outputs}} {
			for name := range side.found {
				fits = fits && slices.Contains(strings.Fields(side.known), normal(name))
				marked = marked || normal(name) == d.mark
			}
		}
		for _, u := range uses {
			fits = fits && (d.texts && !u.numbers || !d.texts && !u.texts)
		}
		if fits && marked {
			return d
		}
	}
	return unknownDialect
}

// use is what the operations of one name have in the whole file.
type use struct {
	arguments, results bool            // some are not the zero value
	texts, numbers     bool            // some values are strings, and some are not
	outcomes           map[string]bool // each name=value that occurred
}

func (f *file) uses() map[string]*use {
	uses := make(map[string]*use)
	byRequest := make([]*use, len(f.requests.all))
	for i, r := range f.requests.all {
		if uses[r.name] == nil {
			uses[r.name] = &use{outcomes: make(map[string]bool)}
		}
		byRequest[i] = uses[r.name]
	}
	met := make(map[[2]int32]bool)
	for i := range f.count {
		op := f.at(i)
		u := byRequest[op.request]
		u.arguments = u.arguments || !op.isZero(argument) || !op.isZero(condition)
		u.results = u.results || !op.isZero(result)
		for _, k := range [...]kind{op.kinds[argument], op.kinds[result]} {
			isText := k == text || k == emptyText
			u.texts = u.texts || isText
			u.numbers = u.numbers || !isText && k != missing
		}
		if pair := [2]int32{op.request, op.answer}; op.returned && !met[pair] {
			met[pair] = true
			for _, outcome := range f.responses.all[op.answer].split() {
				u.outcomes[outcome] = true
			}
		}
	}
	return uses
}

func (r *response) split() []string {
	return strings.FieldsFunc(r.outcomes, func(c rune) bool { return c == 0 })
}

// meaning returns what a number means in the dialect, or nothing if the file contradicts that. Many tests have the same
// fields but number their operations differently, which shows in a get with an argument, a put with a result, or an
// append that never appends anything.
func (d *dialect) meaning(number string, u *use) string {
	switch f := d.operations[number]; {
	case f == "read" && u.arguments, strings.HasPrefix(f, "append") && !u.arguments:
	case f != "read" && f != "append-returning-old" && u.results:
	default:
		return f
	}
	return ""
}

// functionNames are the operations of key-value stores by their normal names.
var functionNames = byName(map[string]string{
	"read": "get read load", "write": "put write set store", "append": "append", "delete": "delete del",
	"cas": "cas compareandswap compareandset",
})
