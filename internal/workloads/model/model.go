// Package model tests an application against a model that its user has written in Starlark.
//
// A [Model] has a function for each request, which checks the answer with require, and changes the state of one key.
// The [Checker] gives these functions to the ordinary search for a linearization. The [Workload] sends the requests
// that the model chooses. Starlark can reach neither files nor the network, and each call has a limit of steps.
//
// # What a model need not say
//
// The answer to an indeterminate request is an [unknown] value, for which a function runs once for each possibility. If
// that is impossible, the request counts as having had no effect, and a later violation on its key is undecided.
//
// A change that was refused has no effect, unless its function asks for the result.
//
// From the first clock fault in the life of a key, its operations have no known times, because the nodes may end a
// lease early or late. The checker has no excuse for such a fault, so all that does not depend on time still counts.
package model

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.starlark.net/starlark"
	"go.starlark.net/syntax"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// These global names have a meaning of their own in a model.
const (
	initName  = "init"
	nextName  = "next_request"
	finalName = "final"
)

// Model is a compiled model. It is safe for concurrent use.
type Model struct {
	file    string
	globals starlark.StringDict
	// fields has the names of the fields of a state.
	fields  []string
	initial states
	// next is nil if the clients send random requests.
	next *starlark.Function
	// final has the names of the requests that each key gets after the faults.
	final    []string
	usesTime bool
}

// Compile runs the top level of a model, and its function init. An error names the line.
func Compile(source declared.Source) (*Model, error) {
	options := syntax.FileOptions{Set: true, While: true, TopLevelControl: true}
	file, err := options.Parse(source.File, source.Text, 0)
	if err != nil {
		return nil, err
	}
	names := instrument(file)
	program, err := starlark.FileProgram(file, predeclared.Has)
	if err != nil {
		return nil, err
	}
	if program.NumLoads() > 0 {
		_, position := program.Load(0)
		return nil, fmt.Errorf("%s: a model cannot load other files", position)
	}
	m := &Model{file: source.File, usesTime: names["began"] || names["ended"]}
	m.globals, err = program.Init(newCall(nil).thread, predeclared)
	if err != nil {
		return nil, m.withLine(err)
	}
	m.globals.Freeze()
	if !names["require"] {
		return nil, fmt.Errorf("%s: the model accepts every answer, because it never calls require", m.file)
	}
	if err := errors.Join(m.initialize(), m.readClients()); err != nil {
		return nil, err
	}
	return m, nil
}

// UsesTime reports whether the model reads when operations began or ended.
func (m *Model) UsesTime() bool { return m.usesTime }

// initialize lets the function init make the fields of a state.
func (m *Model) initialize() error {
	function, err := m.function(initName, "state")
	if err != nil {
		return err
	}
	first := &state{isOpen: true}
	if _, err := starlark.Call(newCall(nil).thread, function, starlark.Tuple{first}, nil); err != nil {
		return m.withLine(err)
	}
	encoded, err := encode(starlark.Tuple(first.values))
	if err != nil {
		return fmt.Errorf("%s: %w", lineOf(function), err)
	}
	m.fields = first.names
	m.initial = statesOf([]string{encoded})
	return nil
}

// readClients reads what the model says about the clients.
func (m *Model) readClients() (err error) {
	if m.globals.Has(nextName) {
		if m.next, err = m.function(nextName, "earlier"); err != nil {
			return err
		}
	}
	if !m.globals.Has(finalName) {
		return nil
	}
	wrong := fmt.Errorf(`%s: want a list of names as the value of final, such as ["read"]`, m.file)
	names, isList := m.globals[finalName].(*starlark.List)
	if !isList {
		return wrong
	}
	for element := range names.Elements() {
		name, isText := starlark.AsString(element)
		if !isText {
			return wrong
		}
		m.final = append(m.final, name)
	}
	return nil
}

// function returns a function of the model that must have these parameters.
func (m *Model) function(name string, parameters ...string) (*starlark.Function, error) {
	want := fmt.Sprintf("def %s(%s)", name, strings.Join(parameters, ", "))
	function, exists := m.globals[name].(*starlark.Function)
	switch {
	case !exists:
		return nil, fmt.Errorf("%s: the model lacks the function %s: add %q", m.file, name, want)
	case function.NumParams() != len(parameters):
		return nil, fmt.Errorf("%s: want %q", lineOf(function), want)
	}
	return function, nil
}

var notInName = lazy.Compile(`\W`)

// functionOf returns the function of a request. Its name may end with an underscore, and must do so if it is taken.
func (m *Model) functionOf(request string) (*starlark.Function, error) {
	name := notInName.ReplaceAllString(request, "_")
	if m.globals.Has(name+"_") || slices.Contains([]string{initName, nextName, finalName}, name) {
		name += "_"
	}
	return m.function(name, "state", "op")
}

// covered returns the requests that the model judges. A request without a key or a kept value is left out, because its
// answer may depend on all keys.
func (m *Model) covered(all []declared.Request) (map[string]declared.Request, error) {
	byName := make(map[string]declared.Request)
	for _, r := range all {
		_, err := m.functionOf(r.Name)
		switch {
		case r.UsesKey && err != nil:
			return nil, err
		case r.UsesKey:
			byName[r.Name] = r
		case err == nil:
			return nil, fmt.Errorf("the request %s must have {{.Key}}, because %s describes one of many independent "+
				"objects, each of which begins empty", r.Name, m.file)
		}
		if len(r.Needs) > 0 && m.next == nil {
			return nil, fmt.Errorf("%s: the request %s needs the value %q: add a function %s that passes it", m.file, r.Name,
				r.Needs[0], nextName)
		}
	}
	if !slices.ContainsFunc(all, func(r declared.Request) bool { return r.UsesKey && !r.IsRead && len(r.Needs) == 0 }) {
		return nil, fmt.Errorf("%s: a model describes one key, so want a change with {{.Key}} that needs no kept value",
			m.file)
	}
	for _, name := range m.final {
		if r, exists := byName[name]; !exists || len(r.Needs) > 0 {
			return nil, fmt.Errorf("%s: final has %q: want requests that need no kept value, among %s", m.file, name,
				strings.Join(slices.Sorted(maps.Keys(byName)), ", "))
		}
	}
	return byName, nil
}

func lineOf(function *starlark.Function) string {
	return fmt.Sprintf("%s:%d", function.Position().Filename(), function.Position().Line)
}

// lineIn returns the place in the model at which a call has ended with an error.
func (m *Model) lineIn(err error) string {
	if ended, is := errors.AsType[*starlark.EvalError](err); is {
		for _, frame := range slices.Backward(ended.CallStack) {
			if frame.Pos.Filename() == m.file {
				return fmt.Sprintf("%s:%d", m.file, frame.Pos.Line)
			}
		}
	}
	return m.file
}

// withLine returns the error of a call with its place, and without Starlark's words about a cancellation.
func (m *Model) withLine(err error) error {
	return fmt.Errorf("%s: %s", m.lineIn(err), strings.TrimPrefix(err.Error(), "Starlark computation cancelled: "))
}
