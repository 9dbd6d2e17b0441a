package harness

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/capsize-raft/capsize/internal/base/workcopy"
)

func TestEachSystemThatIsBuiltFromGoSourceTakesAWorkingCopy(t *testing.T) {
	root := workcopy.Locate("", t.TempDir())
	modules := make(fstest.MapFS)
	for dir, module := range map[string]string{
		"etcd/server": "go.etcd.io/etcd/server/v3\nrequire go.etcd.io/etcd/api/v3 v3.7.0-alpha.0",
		"nats":        "github.com/nats-io/nats-server/v2", "rqlite": "github.com/rqlite/rqlite/v8",
		"dragonboat": "github.com/lni/dragonboat/v4", "etcd-raft": "go.etcd.io/raft/v3",
		"hashicorp-raft": "github.com/hashicorp/raft", "v1.7.3": "github.com/hashicorp/raft",
	} {
		modules[dir+"/go.mod"] = &fstest.MapFile{Data: []byte("module " + module + "\n")}
	}
	if err := os.CopyFS(root, modules); err != nil {
		t.Fatal(err)
	}
	t.Chdir(root)
	resolve := func(system, version string) (*resolvedPlan, error) {
		plan := DefaultPlan()
		plan.System = system
		plan.SystemVersion = version
		if err := Validate(&plan); err != nil {
			return nil, err
		}
		return resolve(plan)
	}
	for _, system := range Systems() {
		if systemsByName.get(system).Version == nil {
			continue
		}
		for _, version := range []string{system, "./" + system + "/", filepath.Join(root, system)} {
			p, err := resolve(system, version)
			if err != nil || p.SystemVersion != filepath.Join(root, system) || p.systemName() != system+"-working-copy" {
				t.Errorf("%s from %s: %+v, %v", system, version, p, err)
			}
		}
		if _, err := resolve(system, "."); err == nil || !strings.Contains(err.Error(), "no go.mod") {
			t.Errorf("%s from a directory without it: %v", system, err)
		}
	}
	if p, err := resolve("hashicorp-raft", "v1.7.3"); err != nil || p.SystemVersion != "v1.7.3" {
		t.Errorf("a release that is also a directory: %+v, %v", p, err)
	}
	if p, err := resolve("etcd", "etcd/server"); err != nil || p.system.settings["snapshot-catchup-entries"] == nil {
		t.Errorf("etcd lacks the settings of its release: %+v, %v", p, err)
	}
}
