// Package nightly runs a matrix of tests within a time budget: systems with their versions,
// workloads, fault groups and clusters. It orders the tests at random, repeats failures, separates
// failures of the harness from those of a system, compares the results with earlier nightly runs,
// and limits the disk space.
//
// The record of a night passes the open failures of each test on to the next night, with their tests. A tracker repeats
// them, finds the commits of new ones, and decides which are gone.
package nightly

import (
	"cmp"
	"encoding"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/results"
)

// Matrix is the configuration of a nightly run, a YAML file: see docs/nightly.md.
type Matrix struct {
	// Budget is the time for all runs. No run starts that could not end within it. The default is 8h.
	Budget time.Duration `yaml:"budget"`
	// Repeat is how often a failed test is repeated. The default is 5.
	Repeat int `yaml:"repeat"`
	// Plan has flags of `checker run` for all tests.
	Plan yaml.Node `yaml:"plan"`
	// Tests lists the combinations to test.
	Tests []entry `yaml:"tests"`
	// KnownBugs is a directory with the plans of real bugs, each of which must be found.
	KnownBugs string `yaml:"known-bugs"`
	// Quarantine lists tests that run, but do not affect the exit status.
	Quarantine []quarantined `yaml:"quarantine"`
	// Keep limits the disk space.
	Keep Keep `yaml:"keep"`
	// Shard limits the tests to a part of the matrix.
	Shard Shard `yaml:"-"`
	// AllowsUnusedWorkloads is true if the matrix was generated with all workloads, so that nobody has asked for one
	// that its system lacks.
	AllowsUnusedWorkloads bool `yaml:"-"`

	path          string
	knownBugsLine int
	searched      *searchedSystem // replaces Tests; nil unless the matrix is from Searches
}

// Keep limits the disk space of nightly runs. The cleanup spares the runs that you have started yourself, and every run
// that has a file called `keep`.
type Keep struct {
	// Days is the age at which a valid run is reduced to its reports. The default is 7.
	Days int `yaml:"days"`
	// Total is the maximum size of all runs. Above it, runs are reduced to their reports or removed, beginning with
	// valid and old runs. The default is 50GiB.
	Total harness.Bytes `yaml:"total"`
	// Nights is the number of nights that are kept. The default is 100.
	Nights int `yaml:"nights"`
}

// entry is a part of the matrix. An entry has one test for each combination of the items in its lists. A missing list
// stands for the default of `checker run`.
type entry struct {
	// Name is a suffix for the names of the tests.
	Name string `yaml:"name"`
	// Systems lists system files or built-in systems.
	Systems []yaml.Node `yaml:"systems"`
	// Versions lists releases of the systems, such as `installed` or `v3.5.21`.
	Versions []yaml.Node `yaml:"versions"`
	// Workloads lists workloads.
	Workloads []yaml.Node `yaml:"workloads"`
	// Faults has items such as `none`, `partition` or `[kill, clock]`.
	Faults []yaml.Node `yaml:"faults"`
	// Clusters lists kinds of cluster.
	Clusters []yaml.Node `yaml:"clusters"`
	// Repetitions is how often each test runs, from 1 to 1000.
	Repetitions int `yaml:"repetitions"`
	// Plan overrides the plan of the matrix for these tests.
	Plan yaml.Node `yaml:"plan"`
	// Expect is `valid` (the default), `invalid` for a bug that must be found, or `either`.
	Expect results.Expected `yaml:"expect"`
	// Within is the time in which an expected violation must be found. The default is 5m.
	Within time.Duration `yaml:"within"`
	// Explore turns each test into a search with this budget, instead of a single run.
	Explore time.Duration `yaml:"explore"`
	// Except lists combinations to leave out.
	Except []exception `yaml:"except"`

	line int
}

func (e *entry) UnmarshalYAML(node *yaml.Node) error {
	type plain entry
	e.line = node.Line
	return node.Decode((*plain)(e))
}

// exception excludes some tests. A test is left out if it matches every list of an entry.
type exception struct {
	// Systems lists the excluded systems.
	Systems []string `yaml:"systems"`
	// Versions lists the excluded releases.
	Versions []string `yaml:"versions"`
	// Workloads lists the excluded workloads.
	Workloads []string `yaml:"workloads"`
	// Faults lists the excluded faults.
	Faults []string `yaml:"faults"`
	// Clusters lists the excluded kinds of cluster.
	Clusters []string `yaml:"clusters"`

	line int
}

func (x *exception) UnmarshalYAML(node *yaml.Node) error {
	type plain exception
	x.line = node.Line
	return node.Decode((*plain)(x))
}

func (x *exception) axes() [5][]string {
	return [5][]string{x.Systems, x.Versions, x.Workloads, x.Faults, x.Clusters}
}

// quarantined selects tests with a known failure.
type quarantined struct {
	// Tests is a name, or a pattern with `*` and `?`.
	Tests string `yaml:"tests"`
	// Until is the last day, such as 2026-12-31. It is required.
	Until string `yaml:"until"`
	// Issue is the URL of the failure's ticket. It is required.
	Issue string `yaml:"issue"`

	line int
	last time.Time
}

func (q *quarantined) UnmarshalYAML(node *yaml.Node) error {
	type plain quarantined
	q.line = node.Line
	return node.Decode((*plain)(q))
}

// Load reads a matrix. An invalid one is a [harness.UsageError] with the line.
func Load(file string) (*Matrix, error) {
	data, err := yamlfile.Read(file)
	if err != nil {
		return nil, harness.InvalidValue("MATRIX", file, "a readable YAML file: "+err.Error())
	}
	return Parse(file, data)
}

func newMatrix(file string) *Matrix {
	return &Matrix{path: file, Budget: 8 * time.Hour, Repeat: 5, Keep: Keep{Days: 7, Total: 50 << 30, Nights: 100}}
}

// Parse parses the file of a matrix.
func Parse(file string, data []byte) (*Matrix, error) {
	m := newMatrix(file)
	var document yamlfile.Root
	err := yamlfile.Decode(data, &document)
	if errors.Is(err, yamlfile.ErrEmpty) {
		return nil, m.syntaxError(fmt.Errorf("%w; docs/nightly.md describes a matrix", err))
	}
	if err != nil {
		return nil, m.syntaxError(err)
	}
	if err := m.checkKeys("matrix", document.Node, reflect.TypeFor[Matrix]()); err != nil {
		return nil, err
	}
	if err := m.checkEmptyValues(document.Node); err != nil {
		return nil, err
	}
	if err := document.Decode(m); err != nil {
		return nil, m.syntaxError(mistakes.InYAML(err, reflect.TypeFor[Matrix]()))
	}
	m.knownBugsLine = yamlfile.ValueOf(document.Node, "known-bugs").Line
	return m, m.Validate()
}

// Files returns the paths of the matrix and of its directory of known bugs, which is empty if it has none.
func (m *Matrix) Files() (matrix, knownBugs string) { return m.path, m.relative(m.KnownBugs) }

// Validate returns a [harness.UsageError] for the first invalid value outside of the tests.
func (m *Matrix) Validate() error {
	switch {
	case len(m.Tests) == 0 && m.KnownBugs == "" && m.searched == nil:
		return m.invalid(0, "tests", "", "an entry, such as {systems: [raftnode], faults: [partition]}")
	case m.Budget <= 0:
		return m.invalid(0, "budget", m.Budget.String(), "more than 0, such as 8h")
	case m.Repeat < 0 || m.Repeat > 100:
		return m.invalid(0, "repeat", fmt.Sprint(m.Repeat), "0 to 100 times")
	case m.Keep.Days < 0 || m.Keep.Total < 1<<20 || m.Keep.Nights < 1:
		return m.invalid(0, "keep", fmt.Sprintf("%+v", m.Keep), "days: 0 or more, total: at least 1MiB, nights: at least 1")
	}
	for i := range m.Quarantine {
		q := &m.Quarantine[i]
		var err error
		if q.last, err = time.Parse(time.DateOnly, q.Until); err != nil {
			return m.invalid(q.line, "until", q.Until, "the last day of the quarantine, such as 2026-12-31")
		}
		if !strings.HasPrefix(q.Issue, "https://") && !strings.HasPrefix(q.Issue, "http://") {
			return m.invalid(q.line, "issue", q.Issue, "the URL of an issue")
		}
		if _, err := path.Match(q.Tests, ""); q.Tests == "" || err != nil {
			return m.invalid(q.line, "tests", q.Tests, "the name of a test, or a pattern such as etcd-*-clock")
		}
	}
	return nil
}

// invalid returns an error for a value in the file, with its line if that is known.
func (m *Matrix) invalid(line int, key, value, want string) error {
	return m.reject(line, &harness.UsageError{Key: key, Value: value, Reason: "want " + want})
}

func (m *Matrix) reject(line int, wrong *harness.UsageError) error {
	if line == 0 {
		return fmt.Errorf("%s: %w", m.path, wrong)
	}
	return fmt.Errorf("%s:%d: %w", m.path, line, wrong)
}

// syntaxError returns a usage error for a file that cannot be decoded.
func (m *Matrix) syntaxError(err error) error {
	return m.reject(0, &harness.UsageError{Reason: strings.TrimPrefix(err.Error(), "yaml: ")})
}

// checkKeys rejects unknown keys, so that a typing mistake cannot silently change the tests. It also rejects values of
// the wrong type, in the terms of YAML instead of Go.
func (m *Matrix) checkKeys(of string, node *yaml.Node, kind reflect.Type) error {
	if want := wantedType(node, kind); want != "" {
		return m.invalid(node.Line, of, node.Value, want)
	}
	if kind.Kind() == reflect.Slice && node.Kind == yaml.SequenceNode {
		for _, item := range node.Content {
			if err := m.checkKeys(of, item, kind.Elem()); err != nil {
				return err
			}
		}
	}
	if kind.Kind() != reflect.Struct || kind == reflect.TypeFor[yaml.Node]() || node.Kind != yaml.MappingNode {
		return nil
	}
	fields := make(map[string]reflect.Type)
	var names []string
	for name, field := range yamlfile.Fields(kind) {
		fields[name] = field.Type
		names = append(names, name)
	}
	for i := 0; i+1 < len(node.Content); i += 2 {
		key := node.Content[i]
		field, there := fields[key.Value]
		if !there {
			return m.reject(key.Line, &harness.UsageError{
				Reason: fmt.Sprintf("unknown key %q; %s", key.Value, mistakes.Suggest(key.Value, names)),
			})
		}
		if err := m.checkKeys(key.Value, node.Content[i+1], field); err != nil {
			return err
		}
	}
	return nil
}

// selectingKeys are the keys that choose tests, in the matrix, in an entry or in an exception.
var selectingKeys = []string{"known-bugs", "systems", "versions", "workloads", "faults", "clusters"}

// checkEmptyValues rejects a key below a node that chooses nothing, as "systems: []" and "faults: [[]]" do. The night
// would run the default or a test without faults instead.
func (m *Matrix) checkEmptyValues(node *yaml.Node) error {
	for _, key := range selectingKeys {
		if empty := emptyPart(yamlfile.ValueOf(node, key)); empty != nil {
			remedy := "name a value, or remove the key"
			if key == "faults" {
				remedy += "; a test without faults has [none]"
			}
			return m.reject(empty.Line, &harness.UsageError{Reason: key + " has an empty value: " + remedy})
		}
	}
	for _, child := range node.Content {
		if err := m.checkEmptyValues(child); err != nil {
			return err
		}
	}
	return nil
}

// emptyPart returns a value if it has no words, or else its first item that has none, or nil.
func emptyPart(value *yaml.Node) *yaml.Node {
	if value.IsZero() {
		return nil
	}
	for _, part := range append([]*yaml.Node{value}, value.Content...) {
		if len(part.Content) == 0 && len(wordsOf(part)) == 0 {
			return part
		}
	}
	return nil
}

// wantedType describes the type if the value clearly has another one.
func wantedType(node *yaml.Node, kind reflect.Type) (want string) {
	_, parses := reflect.New(kind).Interface().(encoding.TextUnmarshaler)
	switch {
	case node.Tag == "!!null" || parses || kind == reflect.TypeFor[yaml.Node]():
	case kind == reflect.TypeFor[time.Duration]():
		if _, err := time.ParseDuration(node.Value); err != nil || node.Tag != "!!str" {
			return "a duration with a unit, such as 90s or 8h"
		}
	case kind.Kind() == reflect.Slice && node.Kind != yaml.SequenceNode:
		if node.Kind != yaml.ScalarNode || kind == reflect.TypeFor[[]entry]() || kind == reflect.TypeFor[[]quarantined]() {
			return "a list (docs/nightly.md)"
		}
		return "a list, such as [" + node.Value + "]"
	case kind.Kind() == reflect.Struct && node.Kind != yaml.MappingNode:
		return "a mapping (docs/nightly.md)"
	}
	return ""
}

// matrixKeys are the keys of a plan that the lists of the matrix, or the nightly run, set.
var matrixKeys = []string{"name", "runs", "system", "system-version", "workload", "nemesis", "cluster"}

// override overrides values of a plan.
func (m *Matrix) override(plan *harness.Plan, node *yaml.Node) error {
	if node.IsZero() {
		return nil
	}
	if err := m.checkKeys("plan", node, reflect.TypeFor[harness.Plan]()); err != nil {
		return err
	}
	for i := 0; i+1 < len(node.Content); i += 2 {
		if key := node.Content[i]; slices.Contains(matrixKeys, key.Value) {
			return m.reject(key.Line, &harness.UsageError{
				Reason: fmt.Sprintf("the key %q is not allowed in a plan: set name, systems, versions, workloads, faults or "+
					"clusters of the entry instead", key.Value),
			})
		}
	}
	if err := node.Decode(plan); err != nil {
		return m.syntaxError(mistakes.InYAML(err, reflect.TypeFor[harness.Plan]()))
	}
	// As in capsize.yaml, paths are relative to the file.
	for key, file := range map[string]*string{"schedule": &plan.Schedule, "system-file": &plan.SystemFile} {
		if hasKey(node, key) {
			*file = m.relative(*file)
		}
	}
	return harness.ReadKnownFiles(plan, m.relative("."))
}

func hasKey(node *yaml.Node, key string) bool { return !yamlfile.ValueOf(node, key).IsZero() }

func (m *Matrix) relative(file string) string { return files.Resolve(filepath.Dir(m.path), file) }

// quarantineOf returns the quarantine of a test, or nil.
func (m *Matrix) quarantineOf(name string, now time.Time) *results.Quarantine {
	for _, q := range m.Quarantine {
		if matches(q.Tests, name) {
			return &results.Quarantine{Until: q.Until, Issue: q.Issue, Expired: !now.Before(q.last.AddDate(0, 0, 1))}
		}
	}
	return nil
}

// values returns a list of the matrix or, if it is missing, the default.
func values(nodes []yaml.Node, byDefault string) []yaml.Node {
	if len(nodes) > 0 {
		return nodes
	}
	return []yaml.Node{{Kind: yaml.ScalarNode, Tag: "!!str", Value: byDefault}}
}

// wordsOf returns the elements of a value: a word, or a list.
func wordsOf(node *yaml.Node) []string {
	if node.Kind != yaml.SequenceNode {
		return strings.FieldsFunc(node.Value, func(r rune) bool { return r == ',' || r == ' ' })
	}
	return lists.Map(node.Content, func(item *yaml.Node) string { return item.Value })
}

func repetitions(e *entry) int { return cmp.Or(e.Repetitions, 1) }
