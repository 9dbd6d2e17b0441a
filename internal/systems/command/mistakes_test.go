package command

import (
	"strings"
	"testing"
)

const (
	requestsFile = `name: x
ports: {client: {number: 1}}
start: [node, '--tick={{.Setting "tick"}}']
client:
  get: {method: GET, path: /, answers: [{means: ok, value: body}]}
  put: {method: PUT, path: /, answers: [{means: ok}]}
`
	oneSetting  = requestsFile + "vary: {tick: [1, 2]}\n"
	programFile = "name: x\nports: {client: {number: 1}}\nstart: [node]\nclient:\n  program: [client]\n"
)

func TestMistakesThatWouldWeakenATestAreRejected(t *testing.T) {
	for file, want := range map[string]string{
		oneSetting:                   "",
		"---\n" + oneSetting + "---": "",
		oneSetting + "---\nleader-line: 'term (\\d+)'":                           "line 9 begins a second document",
		requestsFile + "vary: {tick: [1], snapshot: [1, 2]}":                     "vary.snapshot: its values have no effect",
		oneSetting + "expected-errors: 'timeout|'":                               "matches every error",
		oneSetting + "expected-errors: '(timeout)?'":                             "matches every error",
		oneSetting + "expected-errors: '.*'":                                     "",
		oneSetting + "expected-errors: '^$|timeout'":                             "",
		oneSetting + "state: {method: GET, path: /, at: i, parts: {keys: i}}":    "could not differ",
		oneSetting + "state: {method: GET, path: /, at: i, parts: {a: i, b: d}}": "",
		programFile + "  workloads: [set]":                                       "",
		programFile + "  workloads: [sets]":                                      `unknown workload "sets"`,
		strings.Replace(oneSetting, "client:\n", "client:\n  swaps: true\n", 1):  "only a program has this key",
	} {
		spec, err := Parse("x.yaml", []byte(file), ".")
		if err == nil {
			err = spec.Check([]string{"register", "set"})
		}
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s\n%v, want %q", file, err, want)
		}
	}
}

func TestAProgramSwapsIfItsFileSaysSo(t *testing.T) {
	for key, want := range map[string]struct{ swaps, noted bool }{
		"": {false, true}, "  swaps: true": {true, false}, "  swaps: false": {false, false},
	} {
		if spec := loaded(t, programFile+key); spec.Swaps() != want.swaps || (spec.notes() != nil) != want.noted {
			t.Errorf("%q: swaps %t, notes %q", key, spec.Swaps(), spec.notes())
		}
	}
}

func TestATypingMistakeGetsItsCorrection(t *testing.T) {
	for text, want := range map[string]string{
		"name: a\nstrat: [node]\n":                `line 2: unknown key "strat"; did you mean "start"?`,
		"name: a\nstart:\n- node\n- {{.Dir}}/x\n": "line 4: a value with a template needs quotes",
		"name: a\nstart: [node, {{.Node}}]\n":     "line 2: a value with a template needs quotes",
	} {
		if _, err := Parse("a.yaml", []byte(text), "."); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}
