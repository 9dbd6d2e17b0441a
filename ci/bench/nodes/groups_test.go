package main

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestManyGroupsAreComparedWithTheFasterDragonboatAndWithOneGroup(t *testing.T) {
	of := func(puts int) series { return series{rounds: []measurement{{puts: puts, window: time.Second}}} }
	r := report{
		options: options{groups: 64, idleGroups: 1001},
		results: []result{{clients: 16, ours: of(600), theirs: []series{of(500), of(750), of(200), of(300)}}},
		idle: []idleUse{
			{memory: memory{residentBytes: 10 << 20}, packets: 27}, {packets: 39},
			{memory: memory{residentBytes: 10<<20 + 1000*30<<10}, packets: 40},
		},
	}
	var b strings.Builder
	r.writeGroups(&b)
	r.writeIdleGroups(&b)
	got := strings.Join(strings.Fields(b.String()), " ")
	for _, want := range []string{
		"16 2.00 (2.00–2.00) 1.20 (1.20–1.20) 0.80 (0.80–0.80)", "takes 30.0 KiB", "40 with 1001 groups, 39 with 3, and 27",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the report lacks %q:\n%s", want, &b)
		}
	}
}

func TestGroupsAreReadyWhenTheirLeadersHaveSpread(t *testing.T) {
	for leader, want := range map[string]bool{"n2": true, "n1": false, "": false} {
		n := newNode(t, http.StatusOK, `{"groups":[{"leader":"n1"},{"leader":"`+leader+`"}]}`)
		members := []member{{name: "n1", client: n.address()}, {name: "n2"}}
		if err := (raftnode{}).ready(t.Context(), members, 0); (err == nil) != want {
			t.Errorf("with the leader %q: %v", leader, err)
		}
		if err := (dragonboat{}).ready(t.Context(), members, 0); (err == nil) != (leader != "") {
			t.Errorf("dragonboat with the leader %q: %v", leader, err)
		}
	}
}
