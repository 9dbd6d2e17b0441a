package harness

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/findings/known/shipped"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/systems/library"
	"github.com/capsize-raft/capsize/internal/systems/nats"
	"github.com/capsize-raft/capsize/internal/systems/rqlite"
)

func TestTheDefaultReleaseIsThatOfTheNodeAndOfTheShippedBugs(t *testing.T) {
	for _, l := range []library.Library{library.Dragonboat, library.EtcdRaft, library.Hashicorp} {
		if required := workcopy.Required(filepath.Join("..", l.Node), l.Module); required != l.Release {
			t.Errorf("the default of %s is %s, but its node requires %s", l.Name, l.Release, required)
		}
	}
	for _, name := range Systems() {
		release, described := systemsByName.get(name).release, shipped.Release(name)
		if release != "" && described != "" && release != described {
			t.Errorf("the default of %s is %s, but the shipped bugs are those of %s", name, release, described)
		}
	}
}

func TestASavedPlanNamesTheDefaultRelease(t *testing.T) {
	for _, c := range []struct{ system, version, binary, want string }{
		{system: "hashicorp-raft", want: library.Hashicorp.Release},
		{system: "nats", want: nats.Release},
		{system: "rqlite", want: rqlite.Release},
		{system: "nats", version: "v2.12.9", want: "v2.12.9"},
		{system: "nats", binary: "/bin/own"},
		{system: "etcd"}, // It runs the one that is installed.
		{system: "raftnode"},
	} {
		plan := DefaultPlan()
		plan.System, plan.SystemVersion, plan.NodeBinary = c.system, c.version, c.binary
		path := filepath.Join(t.TempDir(), "plan.yaml")
		if err := SavePlan(&plan, path); err != nil {
			t.Fatal(err)
		}
		loaded, err := rundir.LoadPlan(path)
		if err != nil || loaded.SystemVersion != c.want || plan.SystemVersion != c.version {
			t.Errorf("%+v is saved with %q, and has become %q: %v", c, loaded.SystemVersion, plan.SystemVersion, err)
		}
	}
}

func TestOnlyASavedPlanWithoutAReleaseGetsTheFormerDefault(t *testing.T) {
	const run = "# The resolved configuration of a run. To repeat it: checker run\n"
	for text, want := range map[string]string{
		run + "system: hashicorp-raft\nsystem-version: ''":                                     "v1.7.3",
		"# This test has failed. If a repetition passes, variants of it follow.\nsystem: nats": "v2.15.3",
		"# A regression test for checker regress. It found: x\nsystem: rqlite":                 "v8.36.0",
		run + "system: hashicorp-raft\nsystem-version: v1.3.4":                                 "v1.3.4",
		run + "system: hashicorp-raft\nnode-binary: /bin/own":                                  "",
		run + "system: etcd":     "",
		"system: hashicorp-raft": "",
	} {
		path := filepath.Join(t.TempDir(), "plan.yaml")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if plan, err := rundir.LoadPlan(path); err != nil || plan.SystemVersion != want {
			t.Errorf("%q has the release %q, want %q: %v", text, plan.SystemVersion, want, err)
		}
	}
}
