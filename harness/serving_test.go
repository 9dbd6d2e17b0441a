package harness

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/checkers/service"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

func TestTheTimeLimitOfAQuorumIsThePlansOrTheSystems(t *testing.T) {
	example, err := os.ReadFile("../docs/examples/lines/lines.yaml")
	if err != nil {
		t.Fatal(err)
	}
	file := func(more string) string {
		path := filepath.Join(t.TempDir(), "system.yaml")
		if err := os.WriteFile(path, []byte(string(example)+"\n"+more), 0o644); err != nil {
			t.Fatal(err)
		}
		return path
	}
	for _, c := range []struct {
		system, file, limit string
		recovery            time.Duration
		want                time.Duration
		anyQuorum           bool
	}{
		{system: "raftnode", want: 15 * time.Second, anyQuorum: true},
		{system: "raftnode", limit: "3s", want: 3 * time.Second, anyQuorum: true},
		{system: "raftnode", limit: "none", want: 0, anyQuorum: true},
		{system: "etcd", recovery: time.Minute, want: time.Minute},
		{system: "redis-sentinel", recovery: time.Minute, want: 0},
		{system: "of another program", want: 0},
		{system: "command", file: file(""), want: 30 * time.Second},
		{system: "command", file: file("serve-within: 5s\nany-quorum: true"), want: 5 * time.Second, anyQuorum: true},
		{system: "command", file: file("serve-within: none"), want: 0},
		{system: "command", file: file("serve-within: 5s"), limit: "8s", want: 8 * time.Second},
	} {
		p := Plan{System: c.system, SystemFile: c.file, ServeWithin: c.limit, RecoveryLimit: c.recovery, Nodes: 3}
		if got := mustResolve(t, p).system.promises.QuorumServes(); got.Bound != c.want || got.Partial != c.anyQuorum {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

func TestAWrongTimeLimitOfAQuorumIsRejected(t *testing.T) {
	for _, limit := range []string{"5", "0s", "-3s", "2h", "off"} {
		p := DefaultPlan()
		p.ServeWithin = limit
		if err := Validate(&p); err == nil || !strings.Contains(err.Error(), "want a duration up to 1h, such as 10s, or none") {
			t.Errorf("%s: %v", limit, err)
		}
	}
}

func TestOnlyANewPlanWithoutAStatedLimitGetsLimitsOnElections(t *testing.T) {
	const saved = "# The resolved configuration of a run. To repeat it: checker run\n"
	for text, want := range map[string]*service.Elections{
		"link-delay: 4ms":                      {LinkDelay: 4 * time.Millisecond},
		"serve-within: 1m":                     nil,
		"serve-within: 1m\nelection-limit: 5s": {Limit: 5 * time.Second},
		"election-limit: none":                 nil,
		saved + "nodes: 3":                     nil,
		saved + `election-limit: ""`:           {},
		saved + "election-limit: 12s":          {Limit: 12 * time.Second},
	} {
		path := filepath.Join(t.TempDir(), "plan.yaml")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		plan, err := rundir.LoadPlan(path)
		if err != nil {
			t.Fatal(err)
		}
		if got := mustResolve(t, plan).electionLimits(); !reflect.DeepEqual(got, want) {
			t.Errorf("%q has the limits %+v, want %+v", text, got, want)
		}
	}
}
