package cli

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/harness"
)

// inProject changes to a directory with a system file, in which it replaces a text. No test can find a kubectl there.
func inProject(t *testing.T, old, new string) {
	text, err := os.ReadFile("../docs/examples/raftnode.yaml")
	text = bytes.Replace(text, []byte("\nenv:"), []byte("\n# env:"), 1) // the tests have their own
	t.Chdir(t.TempDir())
	t.Setenv("PATH", t.TempDir())
	t.Setenv("WORKER_TOKEN", "token-of-a-variable")
	if err := errors.Join(err, os.WriteFile("mine.yaml", []byte(strings.Replace(string(text), old, new, 1)), 0o600),
		os.WriteFile("raftnode", make([]byte, 1<<20), 0o700), os.WriteFile("token", []byte("token-of-a-file"), 0o600),
	); err != nil {
		t.Fatal(err)
	}
}

func TestManifestsAreRestrictedLabelledAndWithoutSecrets(t *testing.T) {
	inProject(t, "\ndata:", "\nenv: ['A=secret(env:WORKER_TOKEN)', 'B=secret(file:token)', 'C=secret(env:UNSET)']\ndata:")
	for line, wants := range map[string][]string{
		"explore --seeds 9":            {"kind: Job", "action: FailJob", "automountServiceAccountToken: false"},
		"explore --cluster kubernetes": {"serviceAccountName: capsize"},
		"nightly --collect --system mine.yaml --notify https://example.test/token-of-a-hook --cron @daily": {
			"kind: CronJob", "key: CAPSIZE_NOTIFY", "key: UNSET",
		},
		"explore --system mine.yaml --image mine:1 --kube-namespace tests": {
			"image: mine:1", "namespace: tests", "key: WORKER_TOKEN", "key: _CAPSIZE_SECRET_token", `/raftnode" at "/opt/capsize/`,
		},
	} {
		text := printed(t, line+" --workers 3 --dry-run")
		for _, want := range append(wants, "completionMode: Indexed", "completions: 3", "runAsNonRoot: true", "- ALL",
			"allowPrivilegeEscalation: false", "type: RuntimeDefault", `capsize: "true"`, "ttlSecondsAfterFinished:",
			"activeDeadlineSeconds:") {
			if !strings.Contains(text, want) {
				t.Errorf("checker %s lacks %q:\n%s", line, want, text)
			}
		}
		var config, job map[string]any
		decoder := yaml.NewDecoder(strings.NewReader(text))
		if err := errors.Join(decoder.Decode(&config), decoder.Decode(&job)); err != nil || strings.Contains(text, "token-of") ||
			strings.Contains(text, "FailJob") == strings.Contains(line, "--collect") {
			t.Errorf("checker %s: %v\n%s", line, err, text)
		}
	}
}

func TestMistakesWithWorkersAreWrongUsage(t *testing.T) {
	const files, dry = "files: [{from: raftnode}]", "explore --system mine.yaml --workers 2 --dry-run"
	for _, c := range []struct{ line, replacement, want string }{
		{"explore --workers 0", "", "1 to 1000"},
		{"explore --workers 2 --worker-cpus NaN", "", "--worker-cpus"},
		{"explore --dry-run", "", "without --workers"},
		{"explore --workers 2 --cron @daily", "", "and --dry-run"},
		{"explore --workers 2 --dry-run --cron tonight", "", "a schedule"},
		{"explore --workers 2 --shard 1/2", "", "omit them"},
		{"explore --workers 2 --cluster docker", "", "only the clusters"},
		{"explore --workers 2 --system mine.yaml", "one-address: true", "its own address"},
		{"nightly --workers 2 --resume", "", "omit them"},
		{"nightly --workers 999 --system raftnode", "", "one for each test"},
		{"explore --workers 3 --seeds 2", "", "one for each test"},
		{"simulate --seeds 2 --shard 3/4", "", "one for each part"},
		{"simulate --seeds 2 --kube-namespace a", "", "no effect"},
		{"explore --workers 2 --node-env A=secret(env:UNSET)", "", "UNSET is not set"},
		{"explore --workers 2 --dry-run --node-env A=1,DB_PASSWORD=in-clear-text", "", "must not contain secrets"},
		{dry, "env: [DB_PASSWORD=in-clear-text]", "mine.yaml has one"},
		{dry, "env: ['A=secret(file:token)']\nfiles: [{from: .}]", "token has one"},
	} {
		t.Run(c.line, func(t *testing.T) {
			inProject(t, files, c.replacement)
			var out strings.Builder
			root := newRoot(new(harness.Status))
			root.SetOut(&out)
			root.SetArgs(strings.Fields(c.line))
			err := root.ExecuteContext(t.Context())
			if !errors.As(err, new(*harness.UsageError)) || !strings.Contains(err.Error(), c.want) || out.Len() > 0 {
				t.Errorf("want %q: %v\n%s", c.want, err, &out)
			}
		})
	}
}
