package load

import (
	"hash/crc32"
	"strconv"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

func hashed(groups int, part func(key string) string) systems.Groups {
	g := systems.Groups{Names: []string{"meta"}, Of: func(key string) string {
		return strconv.Itoa(int(crc32.ChecksumIEEE([]byte(part(key)))>>8) % groups)
	}}
	for i := range groups {
		g.Names = append(g.Names, strconv.Itoa(i))
	}
	return g
}

// usedGroups counts the operations of a workload by their groups.
func usedGroups(t *testing.T, p *Placement, workload string) map[string]int {
	w, err := Workloads[workload](Options{Keys: 5, OpsPerKey: 10, Placement: p})
	if err != nil {
		t.Fatal(err)
	}
	used, generator := make(map[string]int), w.NewGenerator(1, 1)
	for range 3000 {
		op, _ := generator.Next(workloads.Moment{}).Op()
		used[p.GroupOf(op)]++
	}
	return used
}

func TestAThirdOfTheGroupsStayIdleAndTheMainOneIsBusy(t *testing.T) {
	for _, workload := range []string{"register", "set", "queue"} {
		for groups, busy := range map[int]int{2: 2, 3: 2, 12: 8} {
			p := NewPlacement(hashed(groups, strings.Clone), 7, workload, 5)
			if used := usedGroups(t, p, workload); len(p.Keys) != groups || len(used) != busy || used[p.Main] < 400 {
				t.Errorf("%s with %d groups: %d have a key, and the main one is %s of %v", workload, groups, len(p.Keys), p.Main, used)
			}
		}
	}
}

func TestOperationsOnSeveralKeysAreConfinedOrRefused(t *testing.T) {
	whole, spans := hashed(8, strings.Clone), hashed(8, strings.Clone)
	spans.Spanning = true
	byPrefix := hashed(8, func(key string) string { prefix, _, _ := strings.Cut(key, "/"); return prefix })
	for _, c := range []struct {
		groups   systems.Groups
		workload string
		refused  bool
		spanning bool // some operations have no single group
	}{
		{whole, listTransactions, false, false}, {spans, listTransactions, false, true},
		{whole, "bank", true, true}, {byPrefix, "bank", false, false}, {spans, "bank", false, true},
		{byPrefix, "lock", true, true}, {hashed(1, strings.Clone), "bank", false, false},
	} {
		p := NewPlacement(c.groups, 1, c.workload, 5)
		if err := p.Check(); (err != nil) != c.refused || err == nil && (usedGroups(t, p, c.workload)[""] > 0) != c.spanning {
			t.Errorf("%s on %d groups, spanning %t: %v", c.workload, len(p.Keys), c.groups.Spanning, err)
		}
	}
}
