package cli

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/plans"
)

func TestKnownFindingsAreReadFromFlagsFilesAndSavedPlans(t *testing.T) {
	const entry = `{kind: crash, match: 'panic: <a>, \d+', note: 812}`
	dir := t.TempDir()
	for name, text := range map[string]string{
		"list.yaml": "\uFEFF- " + entry + "\r\n", "keyed.yaml": "known:\n  - " + entry, "plan.yaml": "known: shipped, list.yaml",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want := plans.KnownFindings{"shipped", `{"kind":"crash","match":"panic: <a>, \\d+","note":"812"}`}
	for _, c := range []struct {
		file string
		args []string
	}{
		{file: "known: [shipped, " + entry + "]"},
		{args: []string{"--known=shipped," + filepath.Join(dir, "list.yaml")}},
		{args: []string{"--known=shipped", "--known=" + filepath.Join(dir, "keyed.yaml")}},
		{args: []string{"--config=" + filepath.Join(dir, "plan.yaml")}},
	} {
		plan, err := resolved(t, c.file, nil, append(c.args, "--system=hashicorp-raft")...)
		if err != nil {
			t.Fatalf("%+v: %v", c, err)
		}
		saved, err := yaml.Marshal(plan)
		if err != nil {
			t.Fatal(err)
		}
		again, err := resolved(t, string(saved), nil)
		if err != nil || !slices.Equal(again.Known, want) {
			t.Errorf("%+v: %q, %v", c, again.Known, err)
		}
	}
}

func TestAWrongKnownFindingIsRefused(t *testing.T) {
	for file, want := range map[string]string{
		"known: [shiped]":                        "shipped, or a YAML file",
		"known: [{kind: outage}]":                "every outage would be known",
		"known: [{kind: stale-raed}]":            "did you mean stale-read?",
		"known: [{kind: stale-read, macth: n1}]": "macth",
		"known: [[shipped]]":                     "a list of the word shipped",
	} {
		if _, err := resolved(t, file, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", file, err)
		}
	}
}
