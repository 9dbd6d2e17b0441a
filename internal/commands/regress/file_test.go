package regress

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/systems/etcd"
)

// The cases need the maintenance, the watches and the learners of the file.
func TestTheSystemFileOfEtcdFindsWhatItsAdapterFinds(t *testing.T) {
	testenv.Nightly(t)
	if os.Geteuid() != 0 {
		t.Skip("needs root, because each node has its own address")
	}
	cases, err := Load("../../../ci/regress", []string{"etcd-14685", "etcd-15271", "etcd-19557"})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range cases {
		t.Run(c.Name, func(t *testing.T) {
			dir := t.TempDir()
			t.Setenv("PATH", dir+string(filepath.ListSeparator)+os.Getenv("PATH"))
			linkRelease(t, c.Plan.SystemVersion, filepath.Join(dir, "etcd"))
			if c.Plan.UpgradeTo != "" {
				linkRelease(t, c.Plan.UpgradeTo, filepath.Join(dir, "etcd-next"))
				c.Plan.UpgradeTo = "next"
			}
			c.Plan.System, c.Plan.SystemFile, c.Plan.SystemVersion = "command", "../../../docs/examples/etcd.yaml", ""
			for _, argument := range c.Plan.NodeArgs { // a file has settings instead
				c.Plan.Settings = append(c.Plan.Settings, strings.TrimPrefix(argument, "--"))
			}
			c.Plan.NodeArgs = nil
			c.Plan.Runs = t.TempDir()
			for end := time.Now().Add(c.Budget); time.Now().Before(end); c.Plan.Seed++ {
				judgement, _, err := harness.Run(t.Context(), c.Plan, io.Discard, false)
				if err != nil {
					t.Fatal(err)
				}
				if slices.ContainsFunc(judgement.Results, func(r checkers.Result) bool {
					return r.EffectiveVerdict() == checkers.Invalid && slices.Contains(c.By, r.Checker)
				}) {
					return
				}
			}
			t.Errorf("no run within %s has found the bug", c.Budget)
		})
	}
}

// linkRelease builds a release of etcd, and links its program to a path.
func linkRelease(t *testing.T, version, path string) {
	system, err := etcd.New(t.Context(), etcd.Options{Version: version})
	if err != nil {
		t.Fatal(err)
	}
	files, err := system.Files(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(files[0].Local, path); err != nil {
		t.Fatal(err)
	}
}
