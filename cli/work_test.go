package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/commands/suite"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/reports"
)

// workFunctions has a pointer to each variable of work.go.
var workFunctions = map[string]any{
	"harnessRun": &harnessRun, "conformRun": &conformRun, "harnessDoctor": &harnessDoctor,
	"harnessInspect": &harnessInspect, "harnessRedraw": &harnessRedraw, "judgeFile": &judgeFile,
	"writeOrders": &writeOrders, "checkWorkload": &checkWorkload, "describePlan": &describePlan,
	"buildForNamespace": &buildForNamespace, "newDebugSession": &newDebugSession, "searchRun": &searchRun, "searchRules": &searchRules,
	"shrinkRun": &shrinkRun, "bisectRun": &bisectRun, "compareRun": &compareRun, "nightlyRun": &nightlyRun,
	"mergeNights": &mergeNights, "regressSave": &regressSave, "showCall": &showCall, "runJob": &runJob,
	"serveListen": &serveListen, "limitSize": &limitSize, "cleanRuns": &cleanRuns, "cleanTemporary": &cleanTemporary,
	"cleanScratch": &cleanScratch, "cleanLocal": &cleanLocal, "cleanDocker": &cleanDocker,
	"cleanKubernetes": &cleanKubernetes, "cleanHosts": &cleanHosts, "addPlans": &addPlans,
}

// errHandedOver ends a command at the function that would do its work.
var errHandedOver = errors.New("handed over")

// A witness stands in for the functions that do the work, and writes a line such as "searchRun.Budget=7m0s" for each
// value that they get.
type witness struct {
	strings.Builder
	// goesOn is true if the functions return empty results instead of [errHandedOver].
	goesOn bool
}

func newWitness(t *testing.T) *witness {
	source, err := os.ReadFile("work.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, variable := range regexp.MustCompile(`(?m)^\t(\w+) += `).FindAllSubmatch(source, -1) {
		if workFunctions[string(variable[1])] == nil {
			t.Fatalf("workFunctions lacks %s, which would really do its work", variable[1])
		}
	}
	w := new(witness)
	for name, pointer := range workFunctions {
		variable := reflect.ValueOf(pointer).Elem()
		original := reflect.ValueOf(variable.Interface())
		t.Cleanup(func() { variable.Set(original) })
		variable.Set(reflect.MakeFunc(variable.Type(), func(args []reflect.Value) []reflect.Value {
			if name != "buildForNamespace" { // Only a user other than root calls it.
				fmt.Fprintln(w, name)
				for _, arg := range args {
					w.write(name, arg)
				}
			}
			return w.results(name, variable.Type())
		}))
	}
	return w
}

// results returns the empty results of a function.
func (w *witness) results(name string, function reflect.Type) (results []reflect.Value) {
	stops := !w.goesOn && name != "describePlan" && name != "addPlans" && !strings.HasPrefix(name, "clean") || name == "serveListen"
	run := &reports.Run{Dir: "failed", Nodes: []string{"n1"}}
	for out := range function.Outs() {
		result := reflect.New(out).Elem()
		switch {
		case out == reflect.TypeFor[error]() && stops:
			result.Set(reflect.ValueOf(errHandedOver))
		case out == reflect.TypeFor[*reports.Run]():
			result.Set(reflect.ValueOf(run))
		case out == reflect.TypeFor[harness.RunResult]():
			result.Set(reflect.ValueOf(harness.RunResult{Judgement: new(harness.Judgement), Report: run}))
		case out.Kind() == reflect.Pointer:
			result.Set(reflect.New(out.Elem()))
		case out.Kind() == reflect.Map && !stops:
			result.Set(reflect.MakeMap(out))
		}
		results = append(results, result)
	}
	return results
}

// write writes a line for each part of a value. The fields of a plan have the names of their keys.
func (w *witness) write(path string, v reflect.Value) {
	switch kind := v.Type(); {
	case kind == reflect.TypeFor[context.Context](), kind.Kind() == reflect.Func, kind == reflect.TypeFor[*time.Location]():
	case kind == reflect.TypeFor[*harness.Session]():
	case (kind.Kind() == reflect.Pointer || kind.Kind() == reflect.Interface) && v.IsNil():
	case kind == reflect.TypeFor[io.Writer]():
		fmt.Fprintf(w, "%s=%s\n", path, v.Elem().Type())
	case kind == reflect.TypeFor[time.Duration]():
		fmt.Fprintf(w, "%s=%s\n", path, time.Duration(v.Int()))
	case kind == reflect.TypeFor[harness.Bytes]():
		fmt.Fprintf(w, "%s=%s\n", path, harness.Bytes(v.Uint()))
	case kind == reflect.TypeFor[time.Time]() && v.CanInterface():
		history := must(histories.ReadFile(rundir.Directory("failed").History()))
		fmt.Fprintf(w, "%s=%s\n", path, v.Interface().(time.Time).Sub(history.Header.Started))
	case kind.Kind() == reflect.Pointer || kind.Kind() == reflect.Interface:
		w.write(path, v.Elem())
	case kind.Kind() == reflect.Slice:
		for _, element := range v.Seq2() {
			w.write(path, element)
		}
	case kind.Kind() == reflect.Struct:
		w.writeFields(path, v)
	default:
		fmt.Fprintf(w, "%s=%v\n", path, v)
	}
}

func (w *witness) writeFields(path string, v reflect.Value) {
	if v.Type() == reflect.TypeFor[harness.Plan]() {
		for key, field := range yamlfile.Fields(v.Type()) {
			w.write(path+".plan."+key, v.FieldByIndex(field.Index))
		}
		return
	}
	for field, value := range v.Fields() {
		w.write(path+"."+field.Name, value)
	}
	if v.Type() == reflect.TypeFor[suite.Call]() {
		config := filepath.Join("child", "plan.yaml")
		err := v.Interface().(suite.Call).Files["config"](config)
		text, readErr := os.ReadFile(config)
		fmt.Fprintln(w, string(text), errors.Join(err, readErr))
	}
}
