package nightly

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/results"
)

func TestAMatrixHasAllCombinations(t *testing.T) {
	tests, leftOut, err := parsed(t, `
plan: {time-limit: 10s, nodes: 3}
tests:
- systems: [raftnode, etcd]
  versions: [installed, v3.5.2]
  workloads: [register, queue]
  faults: [none, [kill, pause]]
  except: [{systems: [raftnode], faults: [pause]}]
- {name: fast, systems: [raftnode], faults: [none], clusters: [local, docker], repetitions: 2, plan: {rate: 0, nodes: 5}}
`).Expand()
	if err != nil {
		t.Fatal(err)
	}
	var names string
	for _, test := range tests {
		names += test.Name + " "
		if test.Plan.TimeLimit != 10*time.Second || (test.Plan.Nodes == 5) != (test.Plan.Rate == 0) || test.Plan.Name != test.Name {
			t.Errorf("%+v", test.Plan)
		}
	}
	want := "raftnode-register-none raftnode-queue-none etcd-register-none etcd-register-kill-pause etcd-queue-none etcd-queue-kill-pause " +
		"etcd-v3.5.2-register-none etcd-v3.5.2-register-kill-pause etcd-v3.5.2-queue-none etcd-v3.5.2-queue-kill-pause " +
		"raftnode-register-none-fast raftnode-register-none-fast raftnode-register-none-docker-fast raftnode-register-none-docker-fast "
	if names != want || leftOut != 2 { // our node has no versions
		t.Errorf("%d left out, got\n%s, want\n%s", leftOut, names, want)
	}
}

func TestAnInvalidMatrixIsReportedWithItsLine(t *testing.T) {
	for text, want := range map[string]string{
		"":                         "m.yaml: the file is empty",
		"budget: 8h":               "missing tests",
		"tests:\n- sytems: [etcd]": `m.yaml:2: unknown key "sytems"; did you mean "systems"?`,
		"tests:\n- systems: [raftnode]\n  plan: {time-limt: 3s}":                          `:3: unknown key "time-limt"`,
		"tests:\n- systems: [raftnode]\n  plan: {time-limit: 30}":                         `:3: invalid value "30" for time-limit: want a duration`,
		"tests:\n- systems: [raftnode]\n  plan:\n    rate: 5\n    concurrency: 0":         `:5: invalid value "0" for concurrency`,
		"tests:\n- systems: [raftnode]\n  plan: {workload: set}":                          `:3: the key "workload"`,
		"tests:\n- systems: [raftnode]\n  workloads:\n  - register\n  - regster":          `:5: invalid value "regster" for workload: want one of application`,
		"tests:\n- systems:\n  - raftnode\n  - etdc":                                      `:4: invalid value "etdc" for system`,
		"tests:\n- systems: [raftnode]\n  faults: [partitions]":                           `:3: invalid value "partitions" for nemesis`,
		"tests:\n- systems: [raftnode, etcd]\n  versions: [installed, 3.5]":               `:3: invalid value "3.5" for versions`,
		"tests:\n- systems: [redis-sentinel]\n  workloads: [queue]":                       ":2: the entry has no test",
		"tests:\n- {systems: [raftnode], plan: {nodes: 2}, faults: [partition]}":          `:2: invalid value "2" for nodes`,
		"tests:\n- {systems: [raftnode], expect: broken}":                                 `:2: invalid value "broken" for expect`,
		"tests:\n- systems: [raftnode]\n- systems: [raftnode]":                            `:3: invalid value "raftnode-register-partition-pause-kill" for tests: want unique names`,
		oneTest + "quarantine:\n- {tests: raftnode-*, issue: 'https://example.org'}":      `:3: missing until`,
		oneTest + "quarantine:\n- {tests: raftnode-*, until: 2026-12-31}":                 `:3: missing issue`,
		oneTest + "quarantine:\n- {tests: etcd-*, until: 2026-12-31, issue: 'https://x'}": `:3: invalid value "etcd-*" for tests`,
		"budget: 0\n" + oneTest:       `:1: invalid value "0" for budget: want a duration`,
		"tests:\n- systems: raftnode": `:2: invalid value "raftnode" for systems: want a list, such as [raftnode]`,
		oneTest + "---\n" + oneTest:   "begins a second document",
		"tests:\n- systems: [redis-sentinel]\n  workloads:\n  - register\n  - queue": ":5: no test has the workload queue",
		"tests:\n- workloads: [queue]\n  systems:\n  - etcd\n  - redis-sentinel":     ":5: the entry has no test that can run with redis-sentinel",
		"tests: all":                          `:1: invalid value "all" for tests: want a list`,
		"plan: {time-limit: -5s}\n" + oneTest: `:1: invalid value "-5s" for time-limit`,
		"tests:\n- faults: [none, kill]\n  except:\n  - {faults: [kil]}": `:4: invalid value "kil" for except: want one of none, kill`,
		oneTest + "keep: {total: 3}":                                     "want a number with a unit",
	} {
		m, err := Parse("m.yaml", []byte(text))
		if err == nil {
			_, _, err = m.Expand()
		}
		var wrong *harness.UsageError
		if !errors.As(err, &wrong) || !strings.Contains(err.Error(), want) || !strings.HasPrefix(err.Error(), "m.yaml") || strings.Contains(err.Error(), "yaml.Node") {
			t.Errorf("%s\ngives %v\nwant %s", text, err, want)
		}
	}
}

func TestAKeyOfAMatrixThatChoosesNothingIsRefused(t *testing.T) {
	for text, want := range map[string]string{
		"tests:\n- systems:\n  #- etcd":                         "line 2: systems is empty",
		"tests:\n- plan:\n    log-pattern: #4 failed":           "line 3: log-pattern is empty",
		"tests:\n- systems: []":                                 ":2: systems has an empty value",
		"tests:\n- faults:\n  - kill\n  - []":                   ":4: faults has an empty value",
		"tests:\n- faults: ['']":                                ":2: faults has an empty value",
		"tests:\n- except: [{systems: [etcd], faults: []}]":     ":2: faults has an empty value",
		"tests: [{}]\nknown-bugs: ''":                           ":2: known-bugs has an empty value",
		"tests: [{}]\nknown-bugs: nowhere":                      `:2: invalid value "nowhere" for known-bugs`,
		"tests: [{faults: [none], except: []}]\nquarantine: []": "",
	} {
		m, err := Parse("m.yaml", []byte(text))
		if err == nil {
			_, _, err = m.Expand()
		}
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestEntriesMayShareWorkloadsThatSomeSystemsLack(t *testing.T) {
	tests, leftOut, err := parsed(t, `
tests:
- {systems: [redis-sentinel], workloads: &both [register, queue]}
- {systems: [etcd], workloads: *both}
`).Expand()
	if err != nil || len(tests) != 3 || leftOut != 1 {
		t.Errorf("%d tests and %d left out, want 3 and 1: %v", len(tests), leftOut, err)
	}
}

func TestATestThatNoNightCouldStartIsRefused(t *testing.T) {
	const quick = "budget: 10m\ntests:\n- {name: quick, faults: [kill]}\n"
	for _, c := range []struct {
		entry, only string
		isRefused   bool
	}{
		{"- {plan: {time-limit: 9m}}", "*", false},
		{"- {plan: {time-limit: 10m}}", "*", true},
		{"- {explore: 1h}", "*", true},
		{"- {explore: 1h}", "*-quick", false},
	} {
		_, _, err := Tests(parsed(t, quick+c.entry), []string{c.only}, 1)
		_, isUsage := errors.AsType[*harness.UsageError](err)
		isRefused := isUsage && strings.Contains(err.Error(), ":4: no night can run the test")
		if isRefused != c.isRefused || err != nil && !isRefused {
			t.Errorf("%s with --only %s: got %v, want a refusal: %t", c.entry, c.only, err, c.isRefused)
		}
	}
}

func TestPathsAreRelativeToTheMatrix(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "two.yaml"), []byte("steps:\n- {at: 1s, duration: 1s, fault: pause, target: n2}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	m, err := Parse(filepath.Join(dir, "m.yaml"), []byte("tests: [{systems: [raftnode], plan: {schedule: two.yaml}}]"))
	if err != nil {
		t.Fatal(err)
	}
	tests, _, err := m.Expand()
	if err != nil || len(tests) != 1 || tests[0].Name != "raftnode-register-two" || tests[0].Plan.Schedule != filepath.Join(dir, "two.yaml") {
		t.Errorf("%+v, %v", tests, err)
	}
}

func TestASystemFileIsASystemOfAMatrix(t *testing.T) {
	const file = "../../../docs/examples/etcd.yaml"
	m, err := Parse("../../../docs/matrix.yaml", []byte(`
tests:
- {systems: [raftnode, examples/etcd.yaml], faults: [kill]}
- {plan: {system-file: examples/etcd.yaml}, faults: [pause]}
`))
	if err != nil {
		t.Fatal(err)
	}
	tests, _, err := m.Expand()
	if err != nil || len(tests) != 3 {
		t.Fatalf("%d tests, %v", len(tests), err)
	}
	for i, want := range []string{"raftnode-register-kill raftnode ", "etcd-register-kill command " + file, "etcd-register-pause command " + file} {
		if got := tests[i].Name + " " + tests[i].Plan.System + " " + tests[i].Plan.SystemFile; got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestTheMatrixOfTheProjectIsValid(t *testing.T) {
	m, err := Load("../../../ci/nightly.yaml")
	if err != nil {
		t.Fatal(err)
	}
	tests, _, err := m.Expand()
	if err != nil {
		t.Fatal(err)
	}
	bugs, expected := 0, make(map[results.Expected]int)
	for _, test := range tests {
		expected[test.Expect]++
		if strings.HasPrefix(test.Name, "regress-") {
			bugs++
		}
	}
	if len(tests) < 500 || bugs < 7 || expected[results.ExpectEither] == 0 || expected[results.ExpectInvalid] < 8 {
		t.Errorf("%d tests, %d of known bugs, expected %v", len(tests), bugs, expected)
	}
}

func TestASearchVariesWhatTheMatrixDoesNotSet(t *testing.T) {
	tests, _, err := parsed(t, `
plan: {time-limit: 10s, nodes: 5}
tests:
- {systems: [raftnode], explore: 5m}
- {systems: [raftnode], workloads: [queue], faults: [kill], explore: 5m}
- {systems: [raftnode]}
`).Expand()
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"raftnode-explore", "raftnode-queue-kill-explore"} {
		text, err := encodeKeys(tests[i].Plan, tests[i].fixed)
		has := func(line string) bool { return strings.Contains(string(text), line) }
		if err != nil || tests[i].Name != want || tests[i].Plan.TimeLimit != 5*time.Minute || !has("nodes: 5") ||
			has("time-limit") || has("rate") || has("workload: queue") != (i == 1) || has("nemesis") != (i == 1) {
			t.Errorf("%s, %v:\n%s", tests[i].Name, err, text)
		}
	}
	if tests[2].fixed != nil {
		t.Error("an entry without explore is a search")
	}
}
