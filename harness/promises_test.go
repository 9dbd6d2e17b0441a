package harness

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/record/rundir"
)

func TestAdaptersAndFilesCanPromiseAStableLeader(t *testing.T) {
	for plan, want := range map[*Plan]bool{
		{System: "raftnode"}: true, {System: "etcd-raft"}: true, {System: "nats"}: false,
		{System: "etcd", SystemVersion: "v3.5.17"}:                                         true,
		{System: "etcd", SystemVersion: "v3.4.30"}:                                         false,
		{System: "etcd-raft", Settings: []string{"pre-vote=mixed"}}:                        false,
		{System: "etcd", SystemVersion: "v3.5.17", NodeArgs: []string{"--pre-vote=false"}}: false,
		describedPlan(t, systemFile):                                                       false,
		describedPlan(t, systemFile+"stable-leader: true\n"):                               true,
	} {
		if got := (&run{plan: mustResolve(t, *plan)}).phasesPlan().StableLeader; got != want {
			t.Errorf("%s %s: %t", mustResolve(t, *plan).systemName(), plan.NodeArgs, got)
		}
	}
}

func TestARunIsJudgedByThePromisesThatItHasSaved(t *testing.T) {
	plan := DefaultPlan()
	plan.System, plan.Name, plan.Runs = "etcd", "saved", t.TempDir()
	r, err := RunOptions{Session: new(Session)}.open(mustResolve(t, plan))
	if err != nil {
		t.Fatal(err)
	}
	defer r.release()
	if err := r.close(); err != nil {
		t.Fatal(err)
	}
	facts, err := rundir.LoadFacts(r.Dir)
	plan.System = "of another program"
	got := mustResolve(t, plan).promisesOf(&facts)
	got.Consistency = ""
	if want := (rundir.Promises{ServeWithin: 15 * time.Second, AppliedTerms: true}); err != nil || got != want {
		t.Errorf("%+v, %v", got, err)
	}
}
