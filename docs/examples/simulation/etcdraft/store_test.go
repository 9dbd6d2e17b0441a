package store

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/raftnode/files"
	"github.com/capsize-raft/capsize/simulation"
)

func TestStore(t *testing.T) {
	plan := simulation.Plan{Explore: true}
	simulation.Test(t, plan, func(n *simulation.Node) (simulation.Server, error) { return Open(n) })
}

func open(n *simulation.Node) (simulation.Server, error) { return Open(n) }

func FuzzStore(f *testing.F) { simulation.Fuzz(f, simulation.Plan{}, open) }

// outage is a power failure of all nodes: only what was synced is left.
var outage = simulation.Plan{
	Seeds: 10, TimeLimit: 15 * time.Second,
	Schedule: &schedule.Schedule{Steps: []schedule.Step{
		{At: 5 * time.Second, Duration: time.Second, Fault: "power-failure", Target: schedule.All},
	}},
}

func TestAPowerFailureTakesNoAcknowledgedWrite(t *testing.T) { simulation.Test(t, outage, open) }

func TestAPowerFailureTakesWhatIsNotSynced(t *testing.T) {
	plan := outage
	plan.Expect = "linearizability"
	simulation.Test(t, plan, func(n *simulation.Node) (simulation.Server, error) {
		n.Disk = unsynced{n.Disk}
		return Open(n)
	})
}

// unsynced is a disk that does not sync files.
type unsynced struct{ files.FS }

func (u unsynced) Create(path string) (files.File, error) {
	file, err := u.FS.Create(path)
	return lazy{file}, err
}

func (u unsynced) OpenFile(path string) (files.File, error) {
	file, err := u.FS.OpenFile(path)
	return lazy{file}, err
}

type lazy struct{ files.File }

func (lazy) Sync() error { return nil }
