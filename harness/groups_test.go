package harness

import (
	"hash/crc32"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/systems/raftnode"
	"github.com/capsize-raft/capsize/systems"
)

func shardsOf(p *Plan) (systems.Groups, error) {
	g := systems.Groups{Max: 1000}
	for i := range p.Groups {
		g.Names = append(g.Names, strconv.Itoa(i))
		g.Of = func(key string) string { return strconv.Itoa(int(crc32.ChecksumIEEE([]byte(key))) % p.Groups) }
	}
	return g, nil
}

// registerShards adds a system with groups for the time of a test, which must not be parallel.
func registerShards(t *testing.T) {
	systemsByName.add("shards", System{Client: always(raftnode.Client()), Groups: shardsOf})
	t.Cleanup(func() {
		systemsByName.mu.Lock()
		defer systemsByName.mu.Unlock()
		delete(systemsByName.byName, "shards")
	})
}

func TestAPlanThatDoesNotFitTheGroupsIsRejected(t *testing.T) {
	registerShards(t)
	file := filepath.Join(t.TempDir(), "schedule.yaml")
	steps := "steps: [{at: 1s, duration: 1s, fault: pause, target: leader, group: 3}]"
	if err := os.WriteFile(file, []byte(steps), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		system string
		groups int
		want   string
	}{
		{"shards", 4, ""}, {"shards", 3, "want one of 0, 1, 2"}, {"shards", 0, "want none, or --groups"},
		{"shards", 1001, "at most 1000"}, {"shards", -1, "1 to"}, {"etcd", 4, "a fixed number"},
	} {
		plan := DefaultPlan()
		plan.System, plan.Groups, plan.Schedule = c.system, c.groups, file
		err := Validate(&plan)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v: %v", c, err)
		}
	}
}
