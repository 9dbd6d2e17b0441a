package cli

import (
	"io"
	"os"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
)

func TestAnEmptyFlagThatChoosesTheTestIsRefusedUnlessItRemovesAConfiguredOne(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("CAPSIZE_LOG_PATTERN", "lost")
	for name, text := range map[string]string{
		"full.yaml":  "schedule: faults.yaml\nnemesis: [kill]\nnode-args: [--fast]\nknown: [{kind: g0}]",
		"empty.yaml": "schedule: ''\nnode-args: []",
		"saved.yaml": "saved: {capsize-version: v0.0.1}\nschedule: ''",
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for line, refused := range map[string]string{
		"config --nemesis=":                                           "--nemesis",
		"config --nemesis=,":                                          "--nemesis",
		"config --schedule=":                                          "--schedule",
		"config --config=":                                            "--config",
		"check history.edn --mapping=":                                "--mapping",
		"nightly --list --only=":                                      "--only",
		"config --config=full.yaml --nemesis=":                        "--nemesis",
		"config --config=empty.yaml --schedule=":                      "--schedule",
		"config --config=empty.yaml --node-args= --settings=":         "",
		"config --config=full.yaml --schedule= --node-args= --known=": "",
		"config --config=saved.yaml --schedule=":                      "",
		"nightly --list --system=":                                    "--system",
		"nightly --list --search --schedule=":                         "--schedule",
		"simulate --system=":                                          "--system",
		"run --workload=":                                             "--workload",
		"config --log-pattern=":                                       "",
	} {
		root := newRoot(new(harness.Status))
		root.SetArgs(strings.Fields(line))
		root.SetOut(io.Discard)
		err := root.Execute()
		if (err == nil) != (refused == "") || err != nil && !strings.HasPrefix(err.Error(), refused+" has an empty value") {
			t.Errorf("%s: %v", line, err)
		}
	}
}
