package compat

import (
	"cmp"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/internal/commands/conform"
	"github.com/capsize-raft/capsize/internal/commands/nightly"
	"github.com/capsize-raft/capsize/internal/commands/regress"
	"github.com/capsize-raft/capsize/internal/histories/messages"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// configurationKeys returns the keys of the files that users write, and the faults that a schedule can name.
func configurationKeys(*testing.T) []string {
	lines := slices.Concat(keysOf[harness.Plan]("plan"), keysOf[command.Spec]("system"),
		keysOf[schedule.Schedule]("schedule"), keysOf[nightly.Matrix]("matrix"), keysOf[regress.Case]("regression"))
	for _, name := range slices.Concat(schedule.FaultNames(), schedule.Groups(), schedule.ScenarioNames()) {
		lines = append(lines, "nemesis "+name)
	}
	for _, fault := range schedule.Faults() {
		for _, param := range fault.About().Params {
			line := "nemesis " + fault.About().Name + " " + param.Name
			lines = append(lines, line)
			for _, value := range param.Allowed {
				lines = append(lines, line+"="+value)
			}
		}
	}
	return lines
}

// keysOf returns the paths of the YAML keys of a type.
func keysOf[T any](file string) (lines []string) {
	var walk func(path string, t reflect.Type, outer []reflect.Type)
	walk = func(path string, t reflect.Type, outer []reflect.Type) {
		switch {
		case t == reflect.TypeFor[yaml.Node]() || slices.Contains(outer, t):
		case t.Kind() == reflect.Pointer:
			walk(path, t.Elem(), outer)
		case t.Kind() == reflect.Slice:
			walk(path+"[]", t.Elem(), outer)
		case t.Kind() == reflect.Map:
			walk(path+".*", t.Elem(), outer)
		case t.Kind() == reflect.Struct:
			for field := range t.Fields() {
				name, options, _ := strings.Cut(field.Tag.Get("yaml"), ",")
				if options == "inline" {
					walk(path, field.Type, append(outer, t))
				} else if key := path + "." + cmp.Or(name, strings.ToLower(field.Name)); field.IsExported() && name != "-" {
					lines = append(lines, key)
					walk(key, field.Type, append(outer, t))
				}
			}
		}
	}
	walk(file+" ", reflect.TypeFor[T](), nil)
	return lines
}

// jsonFields returns the fields of the JSON that Capsize writes to files, prints with --json, or serves.
func jsonFields(t *testing.T) []string {
	lines := slices.Concat(
		fieldsOf[harness.Judgement](t, "verdict.json"), fieldsOf[rundir.Facts](t, "run.json"),
		fieldsOf[rundir.Digest](t, "digest.json"), fieldsOf[results.Night](t, "nightly.json"),
		fieldsOf[results.Comparison](t, "comparison.json"),
		fieldsOf[histories.Event](t, "history.jsonl"), fieldsOf[invariants.Event](t, "trace.jsonl"),
		fieldsOf[messages.Message](t, "messages.jsonl"), fieldsOf[checkers.Order](t, "check --orders"),
		fieldsOf[results.Exploration](t, "simulate --json"), fieldsOf[[]conform.Finding](t, "conform --json"),
		fieldsOf[[]schedule.FaultSupport](t, "doctor --json"), fieldsOf[results.Exploration](t, "explore.json"),
		taggedFields(t, "raftnode/server", "raftnode/README.md", "raftnode.md"),
		taggedFields(t, "internal/systems/command", "docs/client-programs.md", "client-programs.md"))
	for _, evidence := range []checkers.Evidence{
		new(checkers.Table), new(checkers.LinearizabilityEvidence), new(checkers.LeadersEvidence),
		new(checkers.InvariantsEvidence), new(checkers.LivenessEvidence), new(checkers.FaultsEvidence),
		new(checkers.CoverageEvidence), new(checkers.Statistics), new(checkers.FindingsEvidence),
		new(checkers.AvailabilityEvidence), new(checkers.ServingEvidence), new(checkers.LogsEvidence),
		new(checkers.AgreementEvidence), new(checkers.ErrorsEvidence), new(checkers.ClocksEvidence),
		new(checkers.ExitsEvidence), new(checkers.MessagesEvidence),
	} {
		lines = append(lines, fields(t, "verdict.json .results[]."+evidence.Key(), evidence)...)
	}
	return lines
}

func fieldsOf[T any](t *testing.T, file string) []string { return fields(t, file+" ", new(T)) }

// fields sets everything that pointer points to, and returns the path and the type of each value in its JSON. Unlike
// reading struct tags, that also covers the types that have their own encoding.
func fields(t *testing.T, prefix string, pointer any) (lines []string) {
	fill(reflect.ValueOf(pointer).Elem(), nil)
	var document any
	data, err := json.Marshal(pointer)
	if err := cmp.Or(err, json.Unmarshal(data, &document)); err != nil {
		t.Fatalf("%s: %v", prefix, err)
	}
	var walk func(path string, value any)
	walk = func(path string, value any) {
		switch value := value.(type) {
		case map[string]any:
			for key, inner := range value {
				walk(path+"."+key, inner)
			}
		case []any:
			for _, inner := range value {
				walk(path+"[]", inner)
			}
		case float64:
			lines = append(lines, path+" number")
		case nil:
			lines = append(lines, path)
		default:
			lines = append(lines, path+" "+reflect.TypeOf(value).Name())
		}
	}
	walk(prefix, document)
	return lines
}

// fill gives a value and its parts values that are not omitted as empty. outer are the types that it is a part of.
func fill(v reflect.Value, outer []reflect.Type) {
	if slices.Contains(outer, v.Type()) {
		return
	}
	part := func(t reflect.Type) reflect.Value {
		p := reflect.New(t).Elem()
		fill(p, append(outer, v.Type()))
		return p
	}
	switch kind := v.Kind(); {
	case kind == reflect.Struct && v.Type() != reflect.TypeFor[time.Time]() && v.Type() != reflect.TypeFor[histories.Value]():
		for _, field := range v.Fields() {
			fill(field, append(outer, v.Type()))
		}
	case !v.CanSet():
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(1, 0)))
	case v.Type() == reflect.TypeFor[histories.Value]():
		v.Set(reflect.ValueOf(histories.Int(1)))
	case v.Type() == reflect.TypeFor[json.RawMessage]():
		v.SetBytes([]byte("1"))
	case kind == reflect.Pointer:
		v.Set(part(v.Type().Elem()).Addr())
	case kind == reflect.Slice:
		v.Set(reflect.Append(v, part(v.Type().Elem())))
	case kind == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(part(v.Type().Key()), part(v.Type().Elem()))
	case kind == reflect.String:
		v.SetString("*")
	case kind == reflect.Bool:
		v.SetBool(true)
	case v.CanInt() || v.CanUint() || v.CanFloat():
		v.Set(reflect.ValueOf(1).Convert(v.Type()))
	}
}
