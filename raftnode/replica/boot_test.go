package replica

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/internal/checkers/invariants"
	"github.com/capsize-raft/capsize/raftnode/raft"
	"github.com/capsize-raft/capsize/raftnode/trace"
)

var nodeNames = trace.Names{1: "n1", 2: "n2", 3: "n3"}

// forgetful is a storage from which the core takes up no vote.
type forgetful struct{ *raft.MemoryStorage }

func (f forgetful) InitialState() (raft.HardState, raft.ConfState, error) {
	hard, conf, err := f.MemoryStorage.InitialState()
	hard.Vote = raft.None
	return hard, conf, err
}

func TestTheInvariantsSeeWhetherARestartedCoreHasItsVote(t *testing.T) {
	storage := raft.NewMemoryStorage()
	storage.SetConfState(raft.ConfState{Voters: []uint64{1, 2, 3}})
	storage.SetHardState(raft.HardState{Term: 3, Vote: 2})
	for name, c := range map[string]struct {
		core  raft.Storage
		vote  uint64
		wrong int
	}{
		"the core has its vote":     {storage, 2, 0},
		"the core forgets its vote": {forgetful{storage}, raft.None, 1},
	} {
		r := &Replica{config: Config{ID: 1, Storage: storage, Trace: true}}
		var err error
		r.node, err = raft.NewRawNode(raft.Config{
			ID: 1, ElectionTick: electionTick, HeartbeatTick: 1, Storage: c.core, AsyncStorageWrites: true, MaxInflightMsgs: 1,
		})
		if err != nil {
			t.Fatal(err)
		}
		if err := r.tracer.boot(r); err != nil {
			t.Fatal(err)
		}
		boot := r.out.Events[0]
		if boot.Kind != trace.Boot || boot.T != 3 || boot.Node != c.vote {
			t.Errorf("%s: the trace begins with %+v", name, boot)
		}
		checker := invariants.New(invariants.Options{})
		checker.Add(invariants.Event{Node: "n1", Kind: invariants.Boot, Incarnation: 1, Seq: 1})
		checker.Add(invariants.Event{Node: "n1", Kind: invariants.Term, Incarnation: 1, Seq: 2, Term: 3})
		checker.Add(invariants.Event{
			Node: "n1", Kind: invariants.VotePersist, Incarnation: 1, Seq: 3, Term: 3, Candidate: nodeNames[2],
		})
		line := boot.AppendJSON([]byte(`{"seq":1,"time":1,"inc":2,"node":"n1",`), nodeNames)
		restart, err := invariants.Decode(append(line, '}'))
		if err != nil {
			t.Fatal(err)
		}
		checker.Add(restart)
		violations := checker.Finish().Violations
		lost := func(v invariants.Violation) bool { return v.Invariant == invariants.Durability }
		if len(violations) != c.wrong || c.wrong > 0 && !slices.ContainsFunc(violations, lost) {
			t.Errorf("%s: the invariants report %+v", name, violations)
		}
	}
}
