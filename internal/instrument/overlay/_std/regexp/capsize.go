package regexp

import (
	"maps"
	"regexp/syntax"
	"runtime"
	"sync/atomic"
)

// capsizeCompiled has the expressions that a simulator has compiled, because each start of a node compiles those of its
// package variables again. It has no lock, whose steps would make the first test of a simulator differ from the others.
var capsizeCompiled atomic.Pointer[map[string]*Regexp]

const capsizeMaxCompiled = 512

// capsizeCompile is Compile. Each caller gets a copy, which Longest may change.
func capsizeCompile(expr string) (*Regexp, error) {
	if !runtime.CapsizeIsSimulator() {
		return compile(expr, syntax.Perl, false)
	}
	var known map[string]*Regexp
	if p := capsizeCompiled.Load(); p != nil {
		known = *p
	}
	if re := known[expr]; re != nil {
		return re.Copy(), nil
	}
	re, err := compile(expr, syntax.Perl, false)
	if err != nil || len(known) >= capsizeMaxCompiled {
		return re, err
	}
	more := map[string]*Regexp{expr: re.Copy()}
	maps.Copy(more, known)
	capsizeCompiled.Store(&more)
	return re, nil
}
