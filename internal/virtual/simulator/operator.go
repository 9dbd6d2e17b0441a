//go:build linux

package simulator

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/faults/journal"
	"github.com/capsize-raft/capsize/internal/judge/timeline"
	"github.com/capsize-raft/capsize/internal/nemesis/membership"
	"github.com/capsize-raft/capsize/internal/run/checks/members"
	"github.com/capsize-raft/capsize/internal/run/simulated"
	"github.com/capsize-raft/capsize/internal/simulation/faults"
	"github.com/capsize-raft/capsize/internal/virtual/protocol"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// requestLimit is how long a procedure may take besides the time for a restarted node to serve, as in real runs.
const requestLimit = 10 * time.Second

// memberSystem is the [membership.System] of a test.
type memberSystem struct {
	*members.Check
	t *test
}

func (m memberSystem) Joining(node, through string) clusters.Process {
	joining := func() clusters.Process { return m.t.system.Can.Membership.Joining(m.t.hosts, node, through) }
	m.t.processes.with(node, func(s *processState) { s.rejoin = joining })
	return joining()
}

// procedures returns the faults that are requests to the system. They run in the process of the clients, which must
// call it, and end with that process.
func (t *test) procedures() faults.Procedures {
	var system membership.System
	if t.system.Can.Membership != nil {
		system = memberSystem{t.phases.Members, t}
	}
	t.members = membership.New(system, t.Nodes, t.processes, t.phases.Starter.Serves)
	limit := requestLimit + t.ReadyLimit
	byFault := t.members.Procedures(limit, func(string) bool { return t.described.Data != "" })
	isDown := func(node string) bool { return t.processes.DownBy(node) != 0 }
	byFault["maintain"] = t.phases.Env.Maintenance().ProcedureWithin(t.system.Can.AdminTimeout, isDown)
	// A simulated host ends with the checker, so it needs no actions of its own to heal a fault.
	noDeposit := func(context.Context, string, string, []clusters.Action) error { return nil }
	maps.Copy(byFault, t.phases.Procedures(noDeposit))
	maps.Copy(byFault, t.phases.Emergency.Procedures(t.members.Operators(t.stopInOrder)))
	return faults.Procedures{
		ByFault: byFault, Go: t.spawner(), Limit: limit, IsDown: t.processes.isHeld, KeepDown: t.processes.keepDown,
	}
}

// spawner returns a function that starts goroutines in the process of the caller. Every test has one, because its own
// goroutine changes the order of the others, which must not depend on the later steps.
func (t *test) spawner() func(func()) {
	work := make(chan func(), len(t.Faults.PossibleSteps())+1) // a step runs one function at a time
	go func() {
		for {
			select {
			case f := <-work:
				go f()
			case <-t.tested:
				return
			}
		}
	}()
	return func(f func()) { work <- f }
}

// recordFault records an event of the nemesis, and keeps what [operated.Heal] needs.
func (t *test) recordFault(e histories.Event) {
	if fault, known := schedule.Named(e.Fault.Name); known && fault.About().ChangesMembers() {
		t.mu.Lock()
		t.lastChange = &e
		t.stuck = t.stuck || e.Fault.Phase == histories.Stuck
		t.mu.Unlock()
	}
	if e.Fault.Phase == histories.Stuck && !e.Fault.Stalled && (schedule.Step{Fault: e.Fault.Name}).IsEmergency() {
		t.mu.Lock()
		t.abandoned = fmt.Errorf("step %d, %s, is not healed: %s", e.Fault.ID, e.Fault.Name, e.Error)
		t.mu.Unlock()
	}
	if e.Fault.Phase == histories.Heal && timeline.IsPowerFailure(e.Fault) {
		e.Fault.Proof = append(e.Fault.Proof, t.lossesOf(e.Fault.Nodes)...)
	}
	if e.Fault.Phase == histories.Heal && (schedule.Step{Fault: e.Fault.Name, Params: e.Fault.Params}).DelaysGoroutines() {
		e.Fault.Proof = append(e.Fault.Proof, t.delaysOf(e.Fault.Nodes)...)
	}
	t.nemesis.RecordFault(e)
	t.phases.Env.Observer.NoteFault(e.Fault)
}

// lossesOf says which files of some nodes have lost data. That is only known when the healing begins, because the
// nemesis records the effect of a power failure before it ends the processes.
func (t *test) lossesOf(nodes []string) (proof []string) {
	for _, node := range nodes {
		if files := t.hosts.nodes[node].host.TakeLostFiles(); len(files) > 0 {
			proof = append(proof, node+": lost data in "+journal.NameFiles(files))
		}
	}
	return proof
}

// delaysOf says which goroutines of some nodes have been delayed.
func (t *test) delaysOf(nodes []string) (proof []string) {
	for _, node := range nodes {
		if text := t.hosts.nodes[node].host.DescribeDelays(); text != "" {
			proof = append(proof, node+": "+protocol.OriginalPlaces(text))
		}
	}
	return proof
}

// operated is the cluster of a test.
type operated struct {
	*simulated.Cluster
	t *test
}

// Heal also makes every node a voter, because a change without an answer may have been made after its step had ended.
func (o operated) Heal(ctx context.Context) (healed bool, err error) {
	t := o.t
	healed, err = o.Cluster.Heal(ctx)
	err = cmp.Or(err, t.abandoned)
	if err != nil || t.lastChange == nil || t.stuck { // the nemesis has ended, so no lock is needed
		return healed && !t.stuck, err
	}
	ctx, cancel := context.WithTimeout(ctx, requestLimit+t.ReadyLimit)
	defer cancel()
	err = t.members.ProveVoters(ctx)
	if err == nil {
		return healed, nil
	}
	event := *t.lastChange
	fault := *event.Fault
	fault.Phase = histories.Stuck
	fault.Proof = nil
	fault.Pending, fault.Stalled = faultspec.IsStall(err)
	event.Fault = &fault
	event.Error = fmt.Sprint("not every node may be a voter: ", err)
	t.nemesis.RecordFault(event)
	return false, nil
}
