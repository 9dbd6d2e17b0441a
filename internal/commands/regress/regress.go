// Package regress repeats tests that have found a bug.
//
// [Save] turns a user's failed run into a directory that can be committed, and [LoadSaved] reads such tests for the
// checkout that they are in.
//
// A [Case] tests whether Capsize still detects a known bug in a released system. It is a YAML file in ci/regress: a
// plan, the checkers that must find a violation, and a system without the bug, for which the same plan must be valid.
// A matrix runs such cases with its key known-bugs.
package regress

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
)

// Case is a known bug.
type Case struct {
	Name  string `yaml:"-"`     // the file's name without .yaml
	About string `yaml:"about"` // the bug, in a sentence or two
	Link  string `yaml:"link"`  // to its report
	// Found is the time to detection when the case was written, and the machine.
	Found  string        `yaml:"found"`
	By     []string      `yaml:"by"`     // checkers of which one must find a violation
	Budget time.Duration `yaml:"budget"` // for all runs until then
	Plan   harness.Plan  `yaml:"plan"`   // overrides the defaults of checker run
	// Signs tell the bug from others of the same release. A search counts only a run that has all of them.
	Signs []Sign `yaml:"signs"`
	// Control selects a system without the bug, whose run must be valid. Nil: there is none.
	Control *Control `yaml:"control"`
}

// Control is a system without the bug: another release, or other settings.
type Control struct {
	System        string   `yaml:"system"`         // empty: the same
	SystemVersion string   `yaml:"system-version"` // empty: the same, unless System is set
	NodeEnv       []string `yaml:"node-env"`       // in addition to the plan's
}

// String returns the differences from the plan.
func (c *Control) String() string {
	parts := append([]string{c.System, c.SystemVersion}, c.NodeEnv...)
	return strings.Join(lists.Filter(parts, func(part string) bool { return part != "" }), " ")
}

// Load reads the cases of a directory, or only those with the given names.
func Load(dir string, names []string) ([]Case, error) {
	return LoadCorpus("known-bugs", dir, ".yaml", names, read)
}

func read(path string) (Case, error) {
	data, err := yamlfile.Read(path)
	if err != nil {
		return Case{}, fmt.Errorf("load regression: %w", err)
	}
	c, err := parse(strings.TrimSuffix(filepath.Base(path), ".yaml"), filepath.Dir(path), data)
	if err != nil {
		return c, fmt.Errorf("load regression %s: %w", path, err)
	}
	return c, nil
}

// parse parses the file of a case. The path of its schedule is relative to dir.
func parse(name, dir string, data []byte) (Case, error) {
	c := Case{Name: name, Plan: harness.DefaultPlan()}
	if err := yamlfile.Decode(data, &c); err != nil {
		return c, mistakes.InYAML(err, reflect.TypeFor[Case]())
	}
	if c.About == "" || c.Link == "" || len(c.By) == 0 || c.Budget <= 0 {
		return c, errors.New("want about, link, by and budget")
	}
	for i, sign := range c.Signs {
		if err := sign.validate(); err != nil {
			return c, fmt.Errorf("sign %d: %w", i+1, err)
		}
	}
	if c.Plan.Schedule != "" {
		c.Plan.Schedule = filepath.Join(dir, c.Plan.Schedule)
	}
	harness.ResolveSystem(&c.Plan, dir)
	c.Plan.KeepFormerRelease()
	if err := harness.Validate(&c.Plan); err != nil {
		return c, fmt.Errorf("plan: %w", err)
	}
	if c.Control != nil {
		if c.Control.String() == "" {
			return c, errors.New("control: want another system, system-version or node-env")
		}
		control := c.ControlPlan()
		if err := harness.Validate(&control); err != nil {
			return c, fmt.Errorf("control: %w", err)
		}
	}
	c.Plan.Name = "regress-" + name
	return c, nil
}

// ControlPlan returns the plan for the control, which must be valid. Control must not be nil.
func (c Case) ControlPlan() harness.Plan {
	plan := c.Plan
	plan.Name = "regress-" + c.Name + "-control"
	if c.Control.System != "" {
		plan.System, plan.SystemVersion = c.Control.System, ""
	}
	plan.SystemVersion = cmp.Or(c.Control.SystemVersion, plan.SystemVersion)
	plan.KeepFormerRelease()
	plan.NodeEnv = slices.Concat(plan.NodeEnv, c.Control.NodeEnv)
	return plan
}

// LoadCorpus reads every file of dir with that extension, and returns the cases with the given names, or all of them. A
// case has the name of its file. Errors refer to dir as what.
func LoadCorpus[T any](what, dir, extension string, names []string, read func(path string) (T, error)) ([]T, error) {
	paths, _ := filepath.Glob(filepath.Join(dir, "*"+extension)) // a malformed pattern matches nothing
	if len(paths) == 0 {
		return nil, harness.InvalidValue(what, dir, "a directory with *"+extension+" files")
	}
	if misnamed, _ := filepath.Glob(filepath.Join(dir, "*.yml")); extension == ".yaml" && len(misnamed) > 0 {
		return nil, &harness.UsageError{Reason: misnamed[0] + " would be skipped: give it the extension .yaml"}
	}
	var cases []T
	known := make([]string, len(paths))
	for i, path := range paths {
		one, err := read(path)
		if err != nil {
			return nil, &harness.UsageError{Reason: err.Error()} // like every other file with a mistake
		}
		known[i] = strings.TrimSuffix(filepath.Base(path), extension)
		if len(names) == 0 || slices.Contains(names, known[i]) {
			cases = append(cases, one)
		}
	}
	if i := slices.IndexFunc(names, func(name string) bool { return !slices.Contains(known, name) }); i >= 0 {
		return nil, harness.InvalidValue("NAME", names[i], "one of "+strings.Join(known, ", "))
	}
	return cases, nil
}
