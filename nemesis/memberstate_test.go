//go:build linux

package nemesis

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/nemesis/membership"
)

// everyoneVotes fails unless these were the changes, and all nodes are voters that answer.
func (f *fixture) everyoneVotes(system *changeable, changes ...string) {
	f.t.Helper()
	if got := system.changes(); !slices.Equal(got, changes) {
		f.t.Errorf("the changes were %q, want %q", got, changes)
	}
	if list, _ := system.List(f.t.Context(), ""); votersIn(list) != len(f.nodes) {
		f.t.Errorf("in the end the members are %s", membership.Describe(list))
	}
	for _, node := range f.nodes {
		if err := f.serves(f.t.Context(), node); err != nil {
			f.t.Error(err)
		}
	}
}

// planned is a step of a fault of membership on n5, with the defaults.
func (f *fixture) planned(id int, fault Fault) Planned {
	return Planned{ID: id, Fault: fault.About().Name, Nodes: f.nodes[4:], Params: fault.About().WithDefaults(nil)}
}

// givenUp injects a fault whose first change gets no answer, and which ends then.
func (f *fixture) givenUp(n *Nemesis, system *changeable, planned Planned) {
	f.t.Helper()
	ctx, cancel := context.WithCancel(f.t.Context())
	defer cancel()
	system.lost = func() bool { cancel(); return true }
	fault := faultOf(planned)
	if _, err := fault.Inject(ctx, n.injector, planned); err == nil {
		f.t.Fatal("a fault without an answer has taken effect")
	}
	system.lost = nil
	f.appliesAtWrites(system)
}

// appliesAtWrites lets the system make its pending changes when a node is asked whether it serves.
func (f *fixture) appliesAtWrites(system *changeable) {
	var mu sync.Mutex
	f.ready = func(ctx context.Context, node string) error {
		mu.Lock()
		system.written()
		mu.Unlock()
		return f.serves(ctx, node)
	}
}

// Such a removal stands in the log before whatever is written later.
func TestARemovalThatIsMadeAfterItWasGivenUpIsUndone(t *testing.T) {
	f := newFixture(t, 5)
	n, system := f.changing()
	step := f.planned(1, requestedFault("remove"))
	f.givenUp(n, system, step)
	if _, err := requestedFault("remove").Heal(t.Context(), n.injector, step); err != nil {
		t.Error(err)
	}
	f.everyoneVotes(system, "remove n5", "add-learner n5", "promote n5")
}

// A voter that was started again lists earlier members, until it has applied its log.
func TestMembersOfARestartedClusterAreListedAfterAWrite(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 5)
	n, system := f.changing()
	step := f.planned(1, requestedFault("remove"))
	if _, err := requestedFault("remove").Inject(t.Context(), n.injector, step); err != nil {
		t.Fatal(err)
	}
	if _, err := n.injector.processes.End(t.Context(), "n1", 2, "kill"); err != nil {
		t.Fatal(err)
	}
	if err := n.injector.processes.Restart(t.Context(), "n1", 2); err != nil {
		t.Fatal(err)
	}
	system.list, system.pending = voters(f.nodes...), []clusters.MemberChange{{Op: clusters.RemoveMember, Node: "n5"}}
	f.appliesAtWrites(system)
	if _, err := requestedFault("remove").Heal(t.Context(), n.injector, step); err != nil {
		t.Error(err)
	}
	f.everyoneVotes(system, "remove n5", "remove n5", "add-learner n5", "promote n5")
}

func TestARemovalThatIsMadeAfterItsHealIsUndoneAtTheEnd(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 5)
	n, system := f.changing(step("demote", "n5", 0, short, nil))
	if err := n.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	if err := system.Change(t.Context(), clusters.MemberChange{Op: clusters.RemoveMember, Node: "n5"}); err != nil { // not by a step
		t.Fatal(err)
	}
	if err := n.HealAll(t.Context()); err != nil {
		t.Error(err)
	}
	f.everyoneVotes(system, "demote n5", "promote n5", "remove n5", "add-learner n5", "promote n5")
}

// Under the ID that it had with its data, it would vote again where it has voted.
func TestANodeWhoseDataWasPutAsideNeverRunsAsTheSameMember(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 5)
	n, system := f.changing()
	process := system.process
	system.process = func(node string) clusters.Process {
		if list, _ := system.List(t.Context(), ""); slices.Contains(list, clusters.Member{Node: "n5", ID: 5, Voter: true}) {
			t.Error("n5 is started without its data, as the member that it was")
		}
		return process(node)
	}
	step := f.planned(1, requestedFault("replace"))
	f.givenUp(n, system, step)
	system.pending = nil // it was never made
	if _, err := requestedFault("replace").Heal(t.Context(), n.injector, step); err != nil {
		t.Error(err)
	}
	f.everyoneVotes(system, "remove n5", "add-learner n5", "promote n5")
}

func TestAMemberThatCannotBePromotedHoldsNobodyUp(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 5)
	n, system := f.changing()
	system.ignored = clusters.PromoteMember
	one, other := f.planned(1, requestedFault("remove")), f.planned(2, requestedFault("demote"))
	other.Nodes = []string{"n4"}
	if _, err := requestedFault("remove").Inject(t.Context(), n.injector, one); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	healed := make(chan error, 1)
	go func() {
		_, err := requestedFault("remove").Heal(ctx, n.injector, one)
		healed <- err
	}()
	eventually(t, "n5 is to be promoted", func() bool { return slices.Contains(system.changes(), "promote n5") })
	if _, err := requestedFault("demote").Inject(t.Context(), n.injector, other); err != nil {
		t.Errorf("another member cannot be changed meanwhile: %v", err)
	}
	cancel()
	if err := <-healed; err == nil {
		t.Error("a learner counts as a voter")
	}
}

func TestStepsOfALaneFollowOneAnother(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 3)
	inLane := func(node string, lane int) Step {
		return Step{Fault: "pause", Target: node, Duration: short, Lane: lane}
	}
	first := inLane("n1", 1)
	first.Duration = 12 * short // long enough for the other lanes to begin on a busy machine
	n := f.nemesis(first, inLane("n2", 1), inLane("n3", 2), Step{Fault: "pause", Target: "n3", Duration: short})
	if err := n.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	at := func(id int, phase histories.Phase) int { return f.recorded.phase(t, id, phase).Index }
	if at(2, histories.Inject) < at(1, histories.Healed) {
		t.Error("the second step of a lane began before the first was healed")
	}
	for _, id := range []int{3, 4} {
		if at(id, histories.Inject) > at(1, histories.Healed) {
			t.Errorf("step %d waited for another lane", id)
		}
	}
	// A step without a turn before the end of the run is recorded with the step that it waited for.
	f.recorded.events = nil
	first.Duration = time.Hour
	n = f.nemesis(first, inLane("n2", 1))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	n.config.Leader = func(ctx context.Context) (string, bool) {
		if ctx.Err() != nil { // The scheduler is stopped late, as on a busy machine.
			eventually(t, "the first step is healed", func() bool { return len(n.Active()) == 0 })
		}
		return "n1", true
	}
	over := make(chan error, 1)
	go func() { over <- n.Run(ctx) }()
	eventually(t, "n1 is paused", func() bool { return slices.Contains(f.recorded.phases(1), histories.TookEffect) })
	cancel()
	if err := <-over; err != nil {
		t.Fatal(err)
	}
	expectPhases(t, f.recorded, 2, histories.Missed)
	if missed := f.recorded.phase(t, 2, histories.Missed).Fault; !missed.Late || !slices.Equal(missed.Beside, []string{"pause (step 1)"}) {
		t.Errorf("the step that had no turn is recorded as %+v", missed)
	}
	if err := n.HealAll(t.Context()); err != nil {
		t.Error(err)
	}
	// So is a step whose time comes when the clients end, and none that was to begin much later.
	f.recorded.events = nil
	drawn := func(at time.Duration) Step {
		return Step{Fault: "pause", Target: "n1", At: at, Duration: short, Entry: "all"}
	}
	n = f.nemesis(drawn(9*time.Second), drawn(time.Hour))
	if ctx, cancel = context.WithTimeout(t.Context(), short/2); n.Run(ctx) != nil {
		t.Error("it cannot be carried out")
	}
	cancel()
	expectPhases(t, f.recorded, 1, histories.Missed)
	expectPhases(t, f.recorded, 2)
}
