package reference

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/raftnode/raft"
	"github.com/capsize-raft/capsize/raftnode/replica"
	"github.com/capsize-raft/capsize/raftnode/trace"
	"github.com/capsize-raft/capsize/workloads/register"
)

// calmCluster returns five nodes that have a leader, and no clients.
func calmCluster(t *testing.T, seed uint64) *cluster {
	o := optionsFor(seed, registers(t, register.Usual), 0)
	o.Schedule = schedule.Schedule{}
	c := newCluster(o)
	t.Cleanup(c.stop)
	c.limitSyncTimes()
	c.runUntil(5*time.Second, c.isInterrupted)
	if c.latestLeader() == nil {
		t.Fatal("the nodes have no leader")
	}
	return c
}

// demandsOf returns the keys of the demands that were met, and of the others.
func demandsOf(c *cluster) (met, unmet []string) {
	for _, e := range c.history.Events() {
		switch {
		case e.F != histories.Probed:
		case e.Error == "":
			met = append(met, e.Key)
		default:
			unmet = append(unmet, e.Key)
		}
	}
	return met, unmet
}

func TestAWalkAcceptsTheReferenceNodeAndRepeats(t *testing.T) {
	var all []string
	for seed := range uint64(2) {
		c, again := calmCluster(t, seed), calmCluster(t, seed)
		c.walk()
		again.walk()
		met, unmet := demandsOf(c)
		if violations := c.invariants.Finish().Violations; len(unmet) > 0 || c.broken != "" || len(violations) > 0 {
			t.Errorf("seed %d: %q are unmet; %s; %v", seed, unmet, c.broken, violations)
		}
		if !reflect.DeepEqual(c.history.Events(), again.history.Events()) {
			t.Errorf("seed %d gives two histories", seed)
		}
		all = append(all, met...)
	}
	want := []string{histories.QuorumServed, histories.IdleCatchUp, histories.TransferEnds, histories.ChangeEnds}
	if missing := schedule.Without(want, all); len(missing) > 0 {
		t.Errorf("%q were not demanded", missing)
	}
}

func TestAWalkDemandsOnlyWhatAQuorumOwes(t *testing.T) {
	for name, test := range map[string]struct {
		connected int
		frozen    bool
		unmet     []string
	}{
		"a quorum":                   {connected: 3},
		"a minority":                 {connected: 2},
		"a minority without a clock": {connected: 2, frozen: true},
		"a quorum without a clock":   {connected: 3, frozen: true, unmet: []string{histories.QuorumServed}},
	} {
		w := &walk{cluster: calmCluster(t, 1), met: make(map[string]bool)}
		w.quorum = w.shuffledAfter(w.latestLeader())[1:][:test.connected]
		w.setLinks(func(from, to *host) bool { return !slices.Contains(w.quorum, from) || !slices.Contains(w.quorum, to) })
		if test.frozen {
			for _, h := range w.quorum {
				h.setRate(0)
			}
		}
		served := w.demandAnswer(walkWrite)
		if _, unmet := demandsOf(w.cluster); !slices.Equal(unmet, test.unmet) || served != (name == "a quorum") {
			t.Errorf("%s: served: %t; %q are unmet", name, served, unmet)
		}
	}
}

func TestAWalkDemandsThatAConnectedMemberCatchesUp(t *testing.T) {
	for _, isCut := range []bool{false, true} {
		w := &walk{cluster: calmCluster(t, 1), met: make(map[string]bool)}
		w.quorum = w.shuffledAfter(w.latestLeader())
		last := w.quorum[len(w.quorum)-1]
		for _, h := range w.hosts {
			h.wires[last.number].shape.Loss = 1 // the walk does not know of that
		}
		w.setLinks(func(_, to *host) bool { return isCut && to == last })
		w.demandAnswer(walkWrite)
		w.demandCatchUp(last)
		if _, unmet := demandsOf(w.cluster); slices.Contains(unmet, histories.IdleCatchUp) == isCut {
			t.Errorf("cut: %t; %q are unmet", isCut, unmet)
		}
	}
}

func TestAWalkRejectsAnAnswerThatIsOlderThanAnEarlierOne(t *testing.T) {
	for ahead := range uint64(2) {
		w := &walk{cluster: calmCluster(t, 1), met: make(map[string]bool)}
		w.quorum = w.hosts
		w.demandAnswer(walkWrite)
		w.revision += ahead
		w.send(w.latestLeader(), walkRead, func(replica.Reply) {})
		w.runUntil(w.now+5*time.Second, w.isOver)
		if _, unmet := demandsOf(w.cluster); slices.Contains(unmet, histories.AnswerCurrent) != (ahead > 0) {
			t.Errorf("%d revisions behind: %q are unmet", ahead, unmet)
		}
	}
}

func TestAnElectionNeedsBothHalvesOfAJointConfiguration(t *testing.T) {
	c := calmCluster(t, 1)
	for _, h := range c.hosts {
		h.conf = trace.Conf{Voters: []uint64{1, 2, 3}, Outgoing: []uint64{3, 4, 5}}
	}
	if canElect(c.hosts[:3]) || canElect(c.hosts[2:]) || !canElect(c.hosts[1:4]) {
		t.Error("only the nodes 2 to 4 are a majority of both halves")
	}
}

func TestACopyOfADiskMustRecoverWhatItsNodeTakesForDurable(t *testing.T) {
	for _, forgets := range []bool{false, true} {
		c := calmCluster(t, 1)
		c.recoveries = newRecoveries(1, recoveryBudget)
		leader := c.latestLeader()
		if forgets {
			leader.opened.Storage().SetHardState(raft.HardState{Term: 1000})
		}
		leader.ask(walkWrite)
		c.runUntil(c.now+time.Second, c.isInterrupted)
		_, unmet := demandsOf(c)
		if len(c.recoveries.seen) == 0 || slices.Contains(unmet, histories.CrashSurvived) != forgets {
			t.Errorf("forgets: %t; %q are unmet after %d kinds of crash", forgets, unmet, len(c.recoveries.seen))
		}
	}
}

func TestARecoveredStateMayOnlyBeNewerThanTheDurableOne(t *testing.T) {
	state := func(term, vote uint64, terms ...uint64) *raft.MemoryStorage {
		storage := raft.NewMemoryStorage()
		storage.SetHardState(raft.HardState{Term: term, Vote: vote})
		var index uint64
		entries := lists.Map(terms, func(term uint64) raft.Entry {
			index++
			return raft.Entry{Index: index, Term: term}
		})
		if err := storage.Append(entries); err != nil {
			t.Fatal(err)
		}
		return storage
	}
	for name, test := range map[string]struct {
		recovered *raft.MemoryStorage
		isKept    bool
	}{
		"the same":         {state(3, 1, 1, 2, 2), true},
		"more entries":     {state(3, 1, 1, 2, 2, 3), true},
		"replaced entries": {state(3, 1, 1, 3), true},
		"a later term":     {state(4, 0, 1, 2), true},
		"an earlier term":  {state(2, 1, 1, 2, 2), false},
		"no vote":          {state(3, 0, 1, 2, 2), false},
		"fewer entries":    {state(3, 1, 1, 2), false},
	} {
		if err := checkKept(state(3, 1, 1, 2, 2), test.recovered); (err == nil) != test.isKept {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestALateMessageWaitsForATimeOrATurningPointOfItsReceiver(t *testing.T) {
	c := calmCluster(t, 1)
	c.walking = true
	c.roughUntil = time.Hour
	h, arrived := c.hosts[0], 0
	for range maxParked {
		h.sendLate(func() { arrived++ })
	}
	c.runUntil(c.now+10*time.Second, c.isInterrupted)
	timed := arrived
	h.kill("")
	h.start()
	c.runUntil(c.now+time.Millisecond, c.isInterrupted)
	if timed == 0 || arrived == timed {
		t.Errorf("%d messages have arrived by time, and %d at the start", timed, arrived-timed)
	}
}
