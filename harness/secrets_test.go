package harness

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/nemesis"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

func TestExecutableTextLosesItsSecretsButAProgramStaysWhole(t *testing.T) {
	const value = "invented-for-a-template"
	t.Setenv("IN_A_TEMPLATE", value)
	if err := secrets.Resolve("", "secret(env:IN_A_TEMPLATE)"); err != nil {
		t.Fatal(err)
	}
	r := &run{Active: &rundir.Active{Dir: Directory(t.TempDir())}}
	if err := os.MkdirAll(r.Dir.Cluster(), 0o755); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(r.Dir.Cluster(), "file")
	for beginning, stays := range map[string]bool{"# für n1\ntoken ": false, "#!/bin/sh\n": false, "\x7fELF\x02\x01\x01\x00": true} {
		if err := os.WriteFile(path, []byte(beginning+value), 0o755); err != nil {
			t.Fatal(err)
		}
		err := r.hideSecretsOfNodes()
		if text, _ := os.ReadFile(path); err != nil || strings.Contains(string(text), value) != stays {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestAnObviousSecretInASettingIsMaskedWhereverItAppears(t *testing.T) {
	plan := Plan{Settings: []string{"password=value-of-a-secret-setting", "mode=value-of-an-ordinary-setting"}}
	if err := ReferToSecrets(&plan); err != nil || plan.Settings[0] != "password=secret(env:PASSWORD)" {
		t.Errorf("the settings are %q: %v", plan.Settings, err)
	}
	masked := mask.Text("the node printed value-of-a-secret-setting and value-of-an-ordinary-setting")
	if strings.Contains(masked, "secret-setting") || !strings.Contains(masked, "ordinary-setting") {
		t.Errorf("want only the password masked: %s", masked)
	}
}

func TestATriggerMustNotSpellOutASecret(t *testing.T) {
	secrets.Adopt("IN_A_TRIGGER", "invented-for-a-trigger")
	for pattern, isRefused := range map[string]bool{"login invented-for-a-trigger": true, `login \S+`: false} {
		err := checkSecretsOf(nemesis.Schedule{Steps: []schedule.Step{{Until: &schedule.Trigger{Log: pattern}}}})
		if (err != nil) != isRefused {
			t.Errorf("%s: %v", pattern, err)
		}
	}
}
