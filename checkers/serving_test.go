package checkers

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
)

// outageOf is a history of 30 s with a fault at 2 s, under which the clients of some nodes get no answer.
type outageOf struct {
	neverLead []string
	timeline
	nodes []string
}

// phase records a phase of a fault. cut has the links of a partition.
func (o *outageOf) phase(at float64, id int, phase histories.Phase, fault string, cut string, nodes ...string) {
	o.at(at, histories.Event{Process: histories.Nemesis, Type: histories.Info, F: fault, Fault: &histories.Fault{
		ID: id, Name: fault, Phase: phase, Nodes: nodes, Cut: strings.Fields(cut),
	}})
}

// injects records a fault that takes effect.
func (o *outageOf) injects(at float64, id int, fault, cut string, nodes ...string) {
	o.phase(at, id, histories.Inject, fault, cut, nodes...)
	o.phase(at+0.1, id, histories.TookEffect, fault, cut, nodes...)
}

// stalls records a fault on n2 after which the system does not serve, while n3 is down.
func (o *outageOf) stalls(fault string, pending ...string) {
	o.injects(1, 1, "kill", "", "n3")
	o.injects(1.5, 2, fault, "", "n2")
	o.phase(2, 2, histories.Stuck, fault, "", "n2")
	stuck := o.events[len(o.events)-1].Fault
	stuck.Stalled = true
	stuck.Pending = pending
}

// healsWhileDown records a fault on n2 that is healed while n2 is killed. n3 is isolated when n2 starts again.
func (o *outageOf) healsWhileDown(fault string, answersAgain bool) {
	o.injects(1, 1, fault, "", "n2")
	o.injects(1.2, 2, "kill", "", "n2")
	o.at(1.4, histories.Event{Process: histories.Observer, Node: "n2", Status: new(histories.Status)})
	o.phase(1.5, 1, histories.Healed, fault, "", "n2")
	o.phase(1.6, 2, histories.Healed, "kill", "", "n2")
	o.at(1.7, histories.Event{Process: histories.Observer, Node: "n2", Status: &histories.Status{Up: answersAgain}})
	o.injects(2, 3, "partition", isolated, "n3")
}

// clients let each node be asked once a second. Those of the answering nodes succeed, the others fail after 0.9 s.
func (o *outageOf) clients(from, to float64, answering ...string) {
	for at := from; at < to; at++ {
		for _, node := range o.nodes {
			ends := histories.Info
			if slices.Contains(answering, node) {
				ends = histories.OK
			}
			o.asks(node, at, at+0.9, ends, false)
		}
	}
}

func (o *outageOf) judged(t *testing.T, checker *QuorumServes) (Result, *ServingEvidence) {
	t.Helper()
	slices.SortStableFunc(o.events, func(a, b histories.Event) int { return int(a.Time - b.Time) })
	for i := range o.events {
		o.events[i].Index = i
	}
	run := &Run{Nodes: o.nodes, History: o.events, Faults: effects}
	run.Traits.NeverLead = o.neverLead
	result := checker.Check(t.Context(), run)
	return result, Find[*ServingEvidence](result)
}

// isolated has the links that a partition cuts around n3, of three nodes.
const isolated = "n1>n3 n2>n3 n3>n1 n3>n2"

// Under each of these faults n1 and n2, of three nodes, are a quorum of their own, or they are not.
func TestAQuorumThatDoesNotServeIsAViolation(t *testing.T) {
	for name, c := range map[string]struct {
		happens func(o *outageOf)
		quorum  bool
	}{
		"another node is isolated": {func(o *outageOf) { o.injects(2, 1, "partition", isolated, "n3") }, true},
		"another node is paused":   {func(o *outageOf) { o.injects(2, 1, "pause", "", "n3") }, true},
		"another node was removed": {func(o *outageOf) { o.injects(2, 1, "remove", "", "n3") }, true},
		"everything was healed": {func(o *outageOf) {
			o.injects(1, 1, "kill", "", "n3")
			o.phase(2, 1, histories.Healed, "kill", "", "n3")
		}, true},
		"another node does not send": {func(o *outageOf) { o.injects(2, 1, "partition", "n3>n1 n3>n2", "n3") }, true},
		"another node is isolated, and has a slow disk": {func(o *outageOf) {
			o.injects(2, 1, "partition", isolated, "n3")
			o.injects(3, 2, "disk", "", "n3")
		}, true},
		"one of them was restarted, and has never served since": {func(o *outageOf) { o.stalls("kill") }, true},
		"one of them has its data, and does not start":          {func(o *outageOf) { o.healsWhileDown("pause", false) }, true},
		"one of them was added while down, and has joined":      {func(o *outageOf) { o.healsWhileDown("remove", true) }, true},

		"one of them was added while down":   {func(o *outageOf) { o.healsWhileDown("remove", false) }, false},
		"one of them could not be restarted": {func(o *outageOf) { o.stalls("kill", "n2") }, false},
		"one of them has not joined again":   {func(o *outageOf) { o.stalls("remove") }, false},
		"one of them has exited after its restart": {func(o *outageOf) {
			o.exit(1.8, "n2")
			o.stalls("kill")
		}, false},
		"another node sends, but does not receive": {func(o *outageOf) { o.injects(2, 1, "partition", "n1>n3 n2>n3", "n3") }, false},
		"another node reaches one of them":         {func(o *outageOf) { o.injects(2, 1, "partition", "n1>n3 n3>n1", "n1") }, false},
		"the partition opens meanwhile":            {func(o *outageOf) { o.injects(2, 1, "partition", "", "n3") }, false},
		"clients do not reach one of them":         {func(o *outageOf) { o.injects(2, 1, "partition", isolated+" client>n1", "n3") }, false},
		"another node is slow":                     {func(o *outageOf) { o.injects(2, 1, "disk", "", "n3") }, false},
		"one of them is slow": {func(o *outageOf) {
			o.injects(2, 1, "kill", "", "n3")
			o.injects(2, 2, "disk", "", "n1")
		}, false},
		"another node is down, and has a fault that may spread": {func(o *outageOf) {
			o.injects(1, 1, "custom", "", "n3")
			o.injects(2, 2, "kill", "", "n3")
		}, false},
		"one of them is a witness": {func(o *outageOf) {
			o.neverLead = []string{"n2"}
			o.injects(2, 1, "kill", "", "n3")
		}, false},
		"the node that is down is a witness": {func(o *outageOf) {
			o.neverLead = []string{"n3"}
			o.injects(2, 1, "kill", "", "n3")
		}, true},
		"two nodes are down":               {func(o *outageOf) { o.injects(2, 1, "kill", "", "n2", "n3") }, false},
		"the fault is of another program":  {func(o *outageOf) { o.injects(2, 1, "meteor", "", "n3") }, false},
		"the fault may have had no effect": {func(o *outageOf) { o.phase(2, 1, histories.Inject, "pause", "", "n3") }, false},
		"the fault may be healed":          {func(o *outageOf) { o.injects(1, 1, "kill", "", "n3"); o.phase(2, 1, histories.Stuck, "kill", "", "n3") }, false},
		"another node exited":              {func(o *outageOf) { o.exit(2, "n3") }, false},
		"the harness lost a host":          {func(o *outageOf) { o.injects(2, 1, "kill", "", "n3"); o.lose(12, 4, "n3") }, false},
		"a paused node was killed, and runs": {func(o *outageOf) {
			o.injects(1, 1, "pause", "", "n3")
			o.injects(1.2, 2, "kill", "", "n3")
			o.phase(2, 2, histories.Healed, "kill", "", "n3")
		}, false},
	} {
		o := &outageOf{nodes: []string{"n1", "n2", "n3"}}
		o.clients(0, 2, o.nodes...)
		c.happens(o)
		o.clients(3, 30)
		result, e := o.judged(t, &QuorumServes{Bound: 10 * time.Second})
		if (result.Verdict == Invalid) != c.quorum || !c.quorum && !result.Skipped() {
			t.Errorf("%s: %s: %s", name, result.Verdict, result.Summary)
		}
		if c.quorum && (len(e.Silent) != 1 || len(e.Silent[0].Operations) != maxSilentOperations ||
			e.Silent[0].Operations[0].Call < 13*time.Second || e.Silent[0].To < 29*time.Second) {
			t.Errorf("%s: %+v", name, e.Silent)
		}
	}
}

func TestAQuorumThatServesIsValid(t *testing.T) {
	bound := &QuorumServes{Bound: 10 * time.Second}
	for name, c := range map[string]struct {
		history func(o *outageOf)
		skipped bool
	}{
		"within the limit": {func(o *outageOf) { o.clients(3, 11); o.clients(11, 30, "n1", "n2") }, false},
		"the answer is that of a node beyond the partition, whose client tried several": {func(o *outageOf) {
			o.clients(3, 30, "n3")
		}, false},
		"only the clients of the isolated node ask": {func(o *outageOf) {
			o.nodes = []string{"n3"}
			o.clients(3, 30)
			o.nodes = []string{"n1", "n2", "n3"}
		}, true},
		"no client asks one of its nodes": {func(o *outageOf) {
			o.nodes = []string{"n1"}
			o.clients(3, 30)
			o.nodes = []string{"n1", "n2", "n3"}
		}, true},
		"all operations were sent before the limit": {func(o *outageOf) {
			for _, node := range o.nodes {
				o.asks(node, 3, 29, histories.Info, false)
			}
		}, true},
		"each fault costs another election": {func(o *outageOf) {
			for id := 2; id < 5; id++ {
				at := float64(8 * (id - 1))
				o.injects(at, id, "kill", "", "n1")
				o.phase(at+0.5, id, histories.Healed, "kill", "", "n1")
			}
			o.clients(3, 30)
		}, true},
	} {
		o := &outageOf{nodes: []string{"n1", "n2", "n3"}}
		o.clients(0, 2, o.nodes...)
		o.injects(2, 1, "partition", isolated, "n3")
		c.history(o)
		if result, _ := o.judged(t, bound); result.Verdict != Valid || result.Skipped() != c.skipped {
			t.Errorf("%s: %s: %s", name, result.Verdict, result.Summary)
		}
	}
}

// The old leader, n5, reaches only n3, and no other node reaches n4. With PreVote alone n3 may follow n5 for ever.
func TestOnlySomeSystemsServeBesideANodeThatReachesAPart(t *testing.T) {
	partial := "n5>n1 n1>n5 n5>n2 n2>n5 n5>n4 n4>n5 n4>n1 n1>n4 n4>n2 n2>n4 n4>n3 n3>n4"
	ring := "n1>n3 n3>n1 n2>n4 n4>n2 n3>n5 n5>n3 n4>n1 n1>n4 n5>n2 n2>n5"
	for _, c := range []struct {
		cut     string
		partial bool
		want    Verdict
	}{{partial, true, Invalid}, {partial, false, Valid}, {ring, true, Valid}} {
		o := &outageOf{nodes: []string{"n1", "n2", "n3", "n4", "n5"}}
		o.clients(0, 2, o.nodes...)
		o.injects(2, 1, "partition", c.cut, o.nodes...)
		o.clients(3, 30)
		result, e := o.judged(t, &QuorumServes{Bound: 10 * time.Second, Partial: c.partial})
		if result.Verdict != c.want || c.want == Invalid && !slices.Equal(e.Silent[0].Quorum, []string{"n1", "n2", "n3"}) {
			t.Errorf("%+v: %s: %s", c, result.Verdict, result.Summary)
		}
	}
}

// With copies on five of seven nodes, four nodes may have only two of them.
func TestAMajorityOfTheNodesMayLackAMajorityOfTheCopies(t *testing.T) {
	for copies, want := range map[int]Verdict{0: Invalid, 5: Valid} {
		o := &outageOf{nodes: []string{"n1", "n2", "n3", "n4", "n5", "n6", "n7"}}
		o.clients(0, 2, o.nodes...)
		o.injects(2, 1, "kill", "", "n5", "n6", "n7")
		o.clients(3, 30)
		if result, _ := o.judged(t, &QuorumServes{Bound: 10 * time.Second, Copies: copies}); result.Verdict != want {
			t.Errorf("%d copies: %s: %s", copies, result.Verdict, result.Summary)
		}
	}
}

func TestAQuorumThatAnswersOnlyReadsDoesNotServe(t *testing.T) {
	for name, c := range map[string]struct {
		succeeds func(second float64) bool
		want     Verdict
	}{
		"updates succeed until the fault":  {func(second float64) bool { return second < 2 }, Invalid},
		"an update succeeds now and then":  {func(second float64) bool { return int(second)%8 == 0 }, Valid},
		"the client's updates never do so": {func(float64) bool { return false }, Valid},
	} {
		o := &outageOf{nodes: []string{"n1", "n2", "n3"}}
		o.injects(2, 1, "pause", "", "n3")
		for at := range 30 {
			for _, node := range o.nodes {
				ends := histories.Info
				if c.succeeds(float64(at)) {
					ends = histories.OK
				}
				o.asks(node, float64(at), float64(at)+0.9, ends, false)
			}
		}
		for i := range o.events {
			if o.events[i].Process >= 0 {
				o.events[i].F = "write"
			}
		}
		o.clients(0, 30, "n1", "n2")
		result, _ := o.judged(t, &QuorumServes{Bound: 10 * time.Second})
		if result.Verdict != c.want || c.want == Invalid && !strings.Contains(result.Summary, "no update succeeded") {
			t.Errorf("%s: %s: %s", name, result.Verdict, result.Summary)
		}
	}
}
