// Package mutants reads the deliberate bugs of the reference node, and writes copies of the source that have them.
//
// A mutant is a file in ci/mutants: a header of "Key: value" lines, followed by a patch. So the node has no code for
// its mutants.
package mutants

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/commands/regress"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/search"
)

// Mutant is one deliberate bug, or a correct variant.
type Mutant struct {
	Name     string   // the file's name without .patch
	Breaks   string   // what it breaks, in a sentence
	Correct  string   // of a variant without a bug: why it keeps every promise
	Layer    string   // the part of the node that differs
	Visible  string   // who can see the bug: clients, traces or states
	Source   string   // the real bug that it imitates
	CaughtBy []string // checkers of which one must find a violation; empty: detection is not expected
	Workload string
	Nemesis  []string // faults that reveal it
	Schedule string   // file in the same directory, if random faults do not reveal it
	Groups   int      // the number of Raft groups that reveals it; 0: one
	Rule     string   // whose script reveals it; it replaces the workload and the faults
	Keys     string   // further keys of the plan that reveals it, as a mapping in YAML
	Needs    string   // what detection requires, if CaughtBy is empty
	Patch    []byte
}

// These are the values of [Mutant].Visible.
const (
	ToClients = "clients"
	ToTraces  = "traces"
	ToStates  = "states"
)

// Search returns a search for the mutant in virtual time, without a budget. It needs the source of [WriteSource] as its
// working directory. Unless it is blind, its tests are those that the header describes.
func (m *Mutant) Search(isBlind bool) search.Options {
	plan := harness.DefaultPlan()
	plan.Name = m.Name
	plan.Cluster = plans.Virtual
	plan.NodeEnv = []string{Selector + "=" + m.Name}
	if isBlind {
		return search.Options{Plan: plan}
	}
	keys, _ := m.applyKeys(&plan) // Load has tried that.
	if m.Rule != "" {
		return search.Options{Plan: plan.WithGiven(plan.Given().With(keys...)), Rule: m.Rule}
	}
	plan.Workload = m.Workload
	plan.Nemesis = m.Nemesis
	plan.Schedule = m.Schedule
	plan.Groups = max(m.Groups, 1)
	if slices.Contains(m.CaughtBy, faultspec.ProbeLimits) { // The checker has the name of its probe.
		plan.ProbeFaults = []string{faultspec.ProbeLimits}
	}
	return search.Options{Plan: plan.WithGiven(plan.Given().With(keys...).With(plankey.Workload, plankey.Nemesis))}
}

// applyKeys sets the further keys of the header in a plan, and returns them.
func (m *Mutant) applyKeys(plan *harness.Plan) (keys []*plankey.Key, err error) {
	var values map[string]any
	if err := errors.Join(yaml.Unmarshal([]byte(m.Keys), &values), yaml.Unmarshal([]byte(m.Keys), plan)); err != nil {
		return nil, err
	}
	for name := range values {
		key := plankey.Named(name)
		if key == nil {
			return nil, fmt.Errorf("a plan has no key %q", name)
		}
		keys = append(keys, key)
	}
	return keys, nil
}

// Expected reports whether the mutant must be detected.
func (m *Mutant) Expected() bool { return len(m.CaughtBy) > 0 }

// Load reads the mutants of a directory, or only those with the given names.
func Load(dir string, names []string) ([]Mutant, error) {
	return regress.LoadCorpus("the directory of mutants", dir, ".patch", names, read)
}

func read(path string) (Mutant, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		return Mutant{}, fmt.Errorf("load mutant: %w", err)
	}
	mutant, err := parse(strings.TrimSuffix(filepath.Base(path), ".patch"), data)
	if err != nil {
		return mutant, fmt.Errorf("load mutant %s: %w", path, err)
	}
	mutant.Visible = cmp.Or(mutant.Visible, ToClients)
	if visible := []string{ToClients, ToTraces, ToStates}; !slices.Contains(visible, mutant.Visible) {
		return mutant, fmt.Errorf("load mutant %s: Visible-to: %q: want one of %s", path, mutant.Visible,
			strings.Join(visible, ", "))
	}
	if mutant.Schedule != "" {
		mutant.Schedule = filepath.Join(filepath.Dir(path), mutant.Schedule)
	}
	return mutant, nil
}

// parse parses the file of a mutant.
func parse(name string, data []byte) (Mutant, error) {
	m := Mutant{Name: name}
	head, patch, found := bytes.Cut(data, []byte("\n--- "))
	if !found {
		return m, fmt.Errorf("no patch: want a line that begins with %q after the header", "--- ")
	}
	m.Patch = append([]byte("--- "), patch...)
	lines := bufio.NewScanner(bytes.NewReader(head))
	for lines.Scan() {
		key, value, ok := strings.Cut(lines.Text(), ":")
		value = strings.TrimSpace(value)
		if !ok {
			if strings.TrimSpace(lines.Text()) == "" {
				continue
			}
			return m, fmt.Errorf("header line %q: want \"Key: value\"", lines.Text())
		}
		if err := m.set(key, value); err != nil {
			return m, err
		}
	}
	if (m.Breaks == "") == (m.Correct == "") || m.Workload == "" || len(m.Nemesis) == 0 {
		return m, fmt.Errorf("the header needs Workload, Nemesis, and either Breaks or Correct")
	}
	if m.Breaks != "" && !m.Expected() && m.Needs == "" {
		return m, fmt.Errorf("the header needs Caught-by or Needs")
	}
	return m, lines.Err()
}

func (m *Mutant) set(key, value string) error {
	texts := map[string]*string{
		"Breaks": &m.Breaks, "Correct": &m.Correct, "Layer": &m.Layer, "Visible-to": &m.Visible, "Source": &m.Source,
		"Workload": &m.Workload, "Schedule": &m.Schedule, "Rule": &m.Rule, "Needs": &m.Needs,
	}
	if text := texts[key]; text != nil {
		*text = value
		return nil
	}
	switch key {
	case "Caught-by":
		m.CaughtBy = list(value)
	case "Nemesis":
		m.Nemesis = list(value)
	case "Groups":
		var err error
		if m.Groups, err = strconv.Atoi(value); err != nil || m.Groups < 1 {
			return fmt.Errorf("header key Groups: %q: want a number from 1", value)
		}
	case "Plan":
		m.Keys = value
		if _, err := m.applyKeys(new(harness.Plan)); err != nil {
			return fmt.Errorf("header key Plan: %w", err)
		}
	default:
		return fmt.Errorf("header key %q: want Breaks, Correct, Layer, Source, Visible-to, Caught-by, Workload, "+
			"Nemesis, Schedule, Groups, Rule, Plan or Needs", key)
	}
	return nil
}

func list(value string) []string {
	return strings.FieldsFunc(value, func(r rune) bool { return r == ',' || r == ' ' })
}

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K { return slices.Sorted(maps.Keys(m)) }
