package cli

import (
	"bytes"
	"encoding/json"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/systems/command"
)

// validators returns a function that validates YAML with the schema of a kind, by a library that editors could use.
func validators(t *testing.T) func(kind string, text []byte) error {
	t.Helper()
	schemas := make(map[string]*jsonschema.Schema)
	for kind := range fileTypes {
		compiler := jsonschema.NewCompiler()
		document, err := jsonschema.UnmarshalJSON(bytes.NewReader(schemaOf(kind)))
		if err == nil {
			err = compiler.AddResource(kind+".json", document)
		}
		if err == nil {
			schemas[kind], err = compiler.Compile(kind + ".json") // which checks it against the meta-schema
		}
		if err != nil {
			t.Fatalf("%s: %v", kind, err)
		}
	}
	return func(kind string, text []byte) error {
		var value any
		if err := yaml.Unmarshal(text, &value); err != nil {
			return err
		}
		data, err := json.Marshal(value)
		if err == nil {
			value, err = jsonschema.UnmarshalJSON(bytes.NewReader(data))
		}
		if err != nil {
			return err
		}
		return schemas[kind].Validate(value)
	}
}

// kindOf recognizes a file by a key that only its kind has.
func kindOf(text []byte) string {
	var keys map[string]any
	_ = yaml.Unmarshal(text, &keys) // the validation reports it
	for key, kind := range map[string]string{
		"ports": "system", "steps": "schedule", "draw": "schedule", "script": "schedule", "tests": "matrix", "about": "known-bug",
		"known-bugs": "matrix",
		"services":   "", "jobs": "", "inputs": "", "fuzz": "", "apiVersion": "", // Compose, CI and Kubernetes
		"mutants": "", "etcd-raft-105": "", // deliberate bugs
	} {
		if _, has := keys[key]; has {
			return kind
		}
	}
	return "plan"
}

func TestEveryYAMLFileOfTheRepositoryFitsItsSchema(t *testing.T) {
	validate, checkout, seen := validators(t), os.DirFS(".."), make(map[string]int)
	const shared = "internal/systems/library/store.yaml"              // the second half of the file of each library
	const partial = "internal/systems/library/dragonboat-groups.yaml" // replaces some keys of a file
	withOwnFormats := []string{"ci/bench/planted", "ci/lint", "ci/truth"}
	err := fs.WalkDir(checkout, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		isHidden := name != "." && entry.Name()[0] == '.' // it configures another tool
		isYAML := path.Ext(name) == ".yaml" || path.Ext(name) == ".yml"
		switch {
		case entry.IsDir() && (isHidden || entry.Name() == "runs" || slices.Contains(withOwnFormats, name)):
			return fs.SkipDir
		case isHidden || !isYAML || name == shared || name == partial:
			return nil
		}
		text, err := fs.ReadFile(checkout, name)
		if path.Dir(name) == path.Dir(shared) {
			rest, _ := fs.ReadFile(checkout, shared) // without it the file is invalid
			text = append(text, rest...)
		}
		text = []byte(mistakes.WithExamples(string(text)))
		if kind := kindOf(text); kind != "" {
			seen[kind]++
			if err := validate(kind, text); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
		return err
	})
	if err != nil || len(seen) != len(fileTypes) {
		t.Errorf("files by kind: %v, %v", seen, err)
	}
}

func TestTheFilesThatARunSavesFitTheirSchemas(t *testing.T) {
	validate := validators(t)
	spec, err := command.Load("../docs/examples/raft/raft.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for kind, value := range map[string]any{"system": spec, "plan": harness.DefaultPlan()} {
		text, err := yaml.Marshal(value)
		if err == nil {
			err = validate(kind, text)
		}
		if err != nil {
			t.Errorf("%s: %v", kind, err)
		}
	}
}

func TestASchemaRejectsMistakes(t *testing.T) {
	validate := validators(t)
	const (
		system   = "name: x\nports: {client: {number: 1}}\nstart: [x, 5]\nenv: {A: 1}\nclient: {get: {answers: [{means: ok}]}}"
		plan     = "system: mine.yaml\nnodes: 3\ntime-limit: 1m30s\nworkload: set\nnemesis: kill,pause\nhold: 0"
		schedule = "steps: [{at: 1s, fault: partition, params: {kind: isolate}}]"
		matrix   = "tests: [{systems: [mine.yaml], faults: [none, [kill, clock]], expect: invalid, plan: {rate: 0.5}}]"
	)
	for _, c := range []struct{ kind, file, right, wrong string }{
		{"system", system, "means: ok", "means: fine"},
		{"system", system, "number", "numbr"},
		{"system", system, "start: [x, 5]", ""},
		{"system", system, "[x, 5]", "x"},
		{"system", system, "A: 1", "A: [1]"},
		{"plan", plan, "1m30s", "90"},
		{"plan", plan, "1m30s", "soon"},
		{"plan", plan, "nodes: 3", "nodes: three"},
		{"plan", plan, "set", "sets"},
		{"schedule", schedule, "partition", "partitions"},
		{"schedule", schedule, "partition", "kill"},
		{"schedule", schedule, "isolate", "isolated"},
		{"matrix", matrix, "rate", "rat"},
		{"matrix", matrix, "invalid", "broken"},
	} {
		if err := validate(c.kind, []byte(c.file)); err != nil {
			t.Errorf("%s: %v", c.file, err)
		}
		if validate(c.kind, []byte(strings.Replace(c.file, c.right, c.wrong, 1))) == nil {
			t.Errorf("the schema of a %s accepts %q instead of %q", c.kind, c.wrong, c.right)
		}
	}
	for kind, description := range map[string]string{"system": "`start` is ", "plan": plankey.Nodes.Help} {
		if !bytes.Contains(schemaOf(kind), []byte(description)) {
			t.Errorf("the schema of a %s lacks %q", kind, description)
		}
	}
}

// goWords matches a link to Go's documentation, nil, a package, a name with inner capitals, and a capitalized word
// inside a sentence. The names of a template's data begin with a dot.
var goWords = regexp.MustCompile(`\[\w*\.?[A-Z][\w.]*\]|\b[Nn]il\b|package \w+/|(^|[ (])[A-Z][a-z]+[A-Z]\w*|[a-z,;] [A-Z][a-z]+\b`)

var properNames = regexp.MustCompile(`\b(Capsize|Raft|Go|Docker|Java|Kubernetes|Linux|OpenSSH|PreVote|Location|Maelstrom|Porcupine|Ctrl|[KMG]iB|Git|Swarm Testing|Starlark)\b`)

func TestDescriptionsHaveNoNamesOfGo(t *testing.T) {
	for _, text := range []string{"see [Spec.Set]", "Nil: true", "like Start", "MaxKeySize is", "of package a/b"} {
		if !goWords.MatchString(text) {
			t.Errorf("%q would pass", text)
		}
	}
	for kind := range fileTypes {
		for line := range strings.Lines(string(schemaOf(kind))) {
			if _, text, found := strings.Cut(line, `"description": "`); found {
				if name := goWords.FindString(properNames.ReplaceAllString(text, "it")); name != "" {
					t.Errorf("%s: %q in %s", kind, name, text)
				}
			}
			if _, name, found := strings.Cut(line, "#/definitions/"); found && name != strings.ToLower(name) {
				t.Errorf("%s: a definition has the name %s", kind, name)
			}
		}
	}
}
