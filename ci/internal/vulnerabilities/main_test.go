package main

import (
	"fmt"
	"io"
	"strings"
	"testing"
)

func report(id, module, function, fix string) string {
	return fmt.Sprintf(`{"config": {"scan_level": "symbol"}}
		{"finding": {"osv": %q, "fixed_version": %q, "trace": [{"module": %q, "function": %q}]}}`, id, fix, module, function)
}

func TestOnlyACalledVulnerabilityWithoutAnExceptionFails(t *testing.T) {
	const docker = "github.com/docker/docker"
	for name, c := range map[string]struct {
		output string
		fails  bool
	}{
		"none":                    {`{"config": {}}`, false},
		"an exception":            {report("GO-2026-4883", docker, "init", ""), false},
		"only imported":           {report("GO-2030-1", docker, "", "v29.0.0"), false},
		"a new one":               {report("GO-2030-1", docker, "Do", ""), true},
		"an exception with a fix": {report("GO-2026-4883", docker, "init", "v29.0.0"), true},
		"in another module":       {report("GO-2026-4883", "example.org/other", "init", ""), true},
		"no output":               {"", true},
		"an incomplete output":    {`{"config": {}} {"finding": {`, true},
	} {
		if err := judge(strings.NewReader(c.output), io.Discard); (err != nil) != c.fails {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func FuzzJudge(f *testing.F) {
	f.Add(report("GO-2030-1", "example.org/a", "Do", ""))
	f.Fuzz(func(t *testing.T, output string) {
		if judge(strings.NewReader(output), io.Discard) == nil && !strings.Contains(output, "{") {
			t.Error("an output without a report passes")
		}
	})
}
