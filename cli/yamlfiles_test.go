package cli

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/commands/nightly"
	"github.com/capsize-raft/capsize/internal/commands/regress"
	"github.com/capsize-raft/capsize/internal/histories/reading"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Each file is right only if its anchors take effect.
func TestEveryKindOfYAMLFileHasAnchorsAndALimitAndIsReadWhole(t *testing.T) {
	system, err := os.ReadFile("../docs/examples/raft/raft.yaml")
	if err != nil {
		t.Fatal(err)
	}
	const plan = "x-small: &small {nodes: 1}\n<<: *small\n"
	validate := validators(t)
	for _, c := range []struct {
		kind, text string
		load       func(path string) (right bool, err error)
	}{
		{"plan", plan, func(path string) (bool, error) {
			p, err := rundir.LoadPlan(path)
			return p.Nodes == 1, err
		}},
		{"plan", plan, func(path string) (bool, error) {
			cmd := new(cobra.Command)
			addPlanFlags(cmd)
			if err := cmd.ParseFlags([]string{"--config", path}); err != nil {
				return false, err
			}
			p, _, err := configure(cmd)
			return p.Nodes == 1, err
		}},
		{"system", "x-env: &env {A: 1}\nenv: {<<: *env, B: 2}\n" + string(system), func(path string) (bool, error) {
			spec, err := command.Load(path)
			return err == nil && slices.Equal(spec.Env, []string{"B=2", "A=1"}), err
		}},
		{"schedule", "x-kill: &kill {fault: kill}\nsteps: [{<<: *kill, at: 1s}]", func(path string) (bool, error) {
			s, err := schedule.Load(path)
			return err == nil && s.Steps[0].Fault == "kill", err
		}},
		{"matrix", "x-all: &all {systems: [raftnode]}\ntests: [{<<: *all}]", func(path string) (bool, error) {
			m, err := nightly.Load(path)
			return err == nil && len(m.Tests[0].Systems) == 1, err
		}},
		{"known-bug", "x-a: &a text\nabout: *a\nlink: *a\nby: [*a]\nbudget: 1s", func(path string) (bool, error) {
			cases, err := regress.Load(filepath.Dir(path), nil)
			return err == nil && cases[0].About == "text", err
		}},
		{"", "x-a: &a {kind: g0}\nknown: [*a]", func(path string) (bool, error) {
			p := harness.Plan{Known: plans.KnownFindings{path}}
			err := harness.ReadKnownFiles(&p, "")
			return strings.Contains(p.Known.String(), "g0"), err
		}},
		{"", "x-a: &a read\noperations: {get: *a}", func(path string) (bool, error) {
			file, err := os.Open(path)
			if err != nil {
				return false, err
			}
			m, err := reading.ParseMapping(file)
			return m.Operations["get"] == "read", errors.Join(err, file.Close())
		}},
	} {
		path := filepath.Join(t.TempDir(), "file.yaml")
		if err := os.WriteFile(path, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if right, err := c.load(path); !right || err != nil {
			t.Errorf("%s: the anchor took effect: %t, %v", c.kind, right, err)
		}
		if hasSchema := c.kind != ""; hasSchema {
			if err := validate(c.kind, []byte(c.text)); err != nil {
				t.Errorf("schema of %s: %v", c.kind, err)
			}
		}
		for text, want := range map[string]string{
			c.text + "\n---\nseed: 1\n": "begins a second document",
			"":                          "the file is empty",
			"\ufeff# nothing\r\n---\n":  "the file is empty",
		} {
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			if _, err := c.load(path); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("a %s with %q: %v, want %q", c.kind, text[max(0, len(text)-20):], err, want)
			}
		}
		if err := os.Truncate(path, 64<<20); err != nil {
			t.Fatal(err)
		}
		if _, err := c.load(path); err == nil || !strings.Contains(err.Error(), "larger than 16 MiB") {
			t.Errorf("a large %s: %v", c.kind, err)
		}
	}
}

func TestAKeyOfTheConfigurationWithoutAValueIsRefused(t *testing.T) {
	for text, want := range map[string]string{
		"nodes: 3\nsystem:\n":                 "line 2: system is empty",
		"log-pattern: #4 failed\n":            "line 1: log-pattern is empty",
		"known:\n- kind: g0\n  match: ''\n":   "line 3: match is empty",
		"known:\nrequire-complete: null\n":    "",
		"schedule: ''\nknown: [{kind: g0}]\n": "",
		"{}":                                  "",
	} {
		_, err := resolved(t, text, nil)
		if (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestARegressionWithTheOtherExtensionIsNotSkipped(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"first.yaml", "second.yml"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("{about: a, link: b, by: [c], budget: 1s}"), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := regress.Load(dir, nil); (err != nil) != (name == "second.yml") {
			t.Errorf("with %s: %v", name, err)
		}
	}
}
