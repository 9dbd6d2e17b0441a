package nightly

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/judge/recurrence"
	"github.com/capsize-raft/capsize/internal/results"
	"github.com/capsize-raft/capsize/reports"
)

// A matrix is either rejected as wrong usage, or has tests with distinct names, which become directories.
func FuzzMatrix(f *testing.F) {
	f.Add([]byte(`budget: 1h
repeat: 2
plan: {time-limit: 20s, nodes: 3}
keep: {days: 1, total: 1GiB, nights: 2}
quarantine: [{tests: "raftnode-*", until: 2026-12-31, issue: "a"}]
tests:
- {systems: [raftnode], workloads: [register, set], faults: [none, [partition, kill]], except: [{workloads: [set]}]}
- {name: b, systems: [raftnode], faults: [pause], repetitions: 2, plan: {rate: 5}}
`))
	f.Add([]byte("tests: [&a {systems: [raftnode], faults: [none]}, {<<: *a, name: b}, ~]"))
	file := filepath.Join(f.TempDir(), "matrix.yaml")
	f.Fuzz(func(t *testing.T, data []byte) {
		m, err := Parse(file, data)
		var tests []Test
		// Expand reads the files that a matrix names, so a matrix with a path to another directory is only parsed.
		if err == nil && !bytes.ContainsAny(data, `/\!`) {
			tests, _, err = m.Expand()
		}
		if err != nil && !errors.As(err, new(*harness.UsageError)) {
			t.Errorf("the error is not one of usage: %v", err)
		}
		names := make(map[string]bool)
		for _, test := range tests {
			name := fmt.Sprint(test.Name, " ", test.Nth)
			if names[name] || !filepath.IsLocal(test.Name) {
				t.Errorf("the name %q is used twice, or is not that of a directory", test.Name)
			}
			names[name] = true
		}
	})
}

// Whatever the record of the last night has, the next night can continue from it and write its own reports.
func FuzzRecord(f *testing.F) {
	f.Add([]byte(`{"started":"2026-01-01T00:00:00Z","format":1,"tests":[{"name":"a","rotation":{"searches":-1},
"failures":[{"state":"new","symptoms":[{}],"tried":-2,"test":{"plan":"nodes: 3"}}]}]}`))
	f.Add([]byte(`{"started":"2026-01-01T00:00:00Z","format":1,"tests":[{"name":"a","failures":[null]}]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		last := new(results.Night)
		if json.Unmarshal(data, last) != nil || !isIntact(last) {
			return
		}
		test := results.NightTest{Name: "a"}
		inherit(&test, []storedNight{{"last", last}}, nil, "")
		for _, failure := range test.Failures {
			if failure.State != results.FailureUndecided || passesNeeded(failure) < recurrence.MinPasses {
				t.Errorf("a failure could be gone without enough tests: %+v", failure)
			}
		}
		if err := reports.WriteSummary(io.Discard, &results.Night{Tests: []results.NightTest{test}}); err != nil {
			t.Error(err)
		}
	})
}
