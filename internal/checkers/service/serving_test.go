package service

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

func judged(o *checktest.Outage, t *testing.T, checker *QuorumServes) (checkers.Result, *checkers.ServingEvidence) {
	t.Helper()
	slices.SortStableFunc(o.Events, func(a, b histories.Event) int { return int(a.Time - b.Time) })
	for i := range o.Events {
		o.Events[i].Index = i
	}
	run := &checkers.Run{Nodes: o.Nodes, History: o.Events, Faults: checktest.Effects}
	run.Traits.NeverLead = o.NeverLead
	result := checker.Check(t.Context(), run)
	return result, checkers.Find[*checkers.ServingEvidence](result)
}

// Under each of these faults n1 and n2, of three nodes, are a quorum of their own, or they are not.
func TestAQuorumThatDoesNotServeIsAViolation(t *testing.T) {
	for name, c := range map[string]struct {
		happens func(o *checktest.Outage)
		quorum  bool
	}{
		"another node is isolated": {func(o *checktest.Outage) { o.Injects(2, 1, "partition", checktest.Isolated, "n3") }, true},
		"another node is paused":   {func(o *checktest.Outage) { o.Injects(2, 1, "pause", "", "n3") }, true},
		"another node was removed": {func(o *checktest.Outage) { o.Injects(2, 1, "remove", "", "n3") }, true},
		"everything was healed": {func(o *checktest.Outage) {
			o.Injects(1, 1, "kill", "", "n3")
			o.Phase(2, 1, histories.Healed, "kill", "", "n3")
		}, true},
		"another node does not send": {func(o *checktest.Outage) { o.Injects(2, 1, "partition", "n3>n1 n3>n2", "n3") }, true},
		"another node is isolated, and has a slow disk": {func(o *checktest.Outage) {
			o.Injects(2, 1, "partition", checktest.Isolated, "n3")
			o.Injects(3, 2, "disk", "", "n3")
		}, true},
		"one of them was restarted, and has never served since": {func(o *checktest.Outage) { o.Stalls("kill") }, true},
		"one of them has its data, and does not start":          {func(o *checktest.Outage) { o.HealsWhileDown("pause", false) }, true},
		"one of them was added while down, and has joined":      {func(o *checktest.Outage) { o.HealsWhileDown("remove", true) }, true},

		"one of them was added while down":   {func(o *checktest.Outage) { o.HealsWhileDown("remove", false) }, false},
		"one of them could not be restarted": {func(o *checktest.Outage) { o.Stalls("kill", "n2") }, false},
		"one of them has not joined again":   {func(o *checktest.Outage) { o.Stalls("remove") }, false},
		"one of them has exited after its restart": {func(o *checktest.Outage) {
			o.Exit(1.8, "n2")
			o.Stalls("kill")
		}, false},
		"another node sends, but does not receive": {func(o *checktest.Outage) { o.Injects(2, 1, "partition", "n1>n3 n2>n3", "n3") }, false},
		"another node reaches one of them":         {func(o *checktest.Outage) { o.Injects(2, 1, "partition", "n1>n3 n3>n1", "n1") }, false},
		"the partition opens meanwhile":            {func(o *checktest.Outage) { o.Injects(2, 1, "partition", "", "n3") }, false},
		"clients do not reach one of them":         {func(o *checktest.Outage) { o.Injects(2, 1, "partition", checktest.Isolated+" client>n1", "n3") }, false},
		"another node is slow":                     {func(o *checktest.Outage) { o.Injects(2, 1, "disk", "", "n3") }, false},
		"one of them is slow": {func(o *checktest.Outage) {
			o.Injects(2, 1, "kill", "", "n3")
			o.Injects(2, 2, "disk", "", "n1")
		}, false},
		"another node is down, and has a fault that may spread": {func(o *checktest.Outage) {
			o.Injects(1, 1, "custom", "", "n3")
			o.Injects(2, 2, "kill", "", "n3")
		}, false},
		"one of them is a witness": {func(o *checktest.Outage) {
			o.NeverLead = []string{"n2"}
			o.Injects(2, 1, "kill", "", "n3")
		}, false},
		"the node that is down is a witness": {func(o *checktest.Outage) {
			o.NeverLead = []string{"n3"}
			o.Injects(2, 1, "kill", "", "n3")
		}, true},
		"two nodes are down":               {func(o *checktest.Outage) { o.Injects(2, 1, "kill", "", "n2", "n3") }, false},
		"the fault is of another program":  {func(o *checktest.Outage) { o.Injects(2, 1, "meteor", "", "n3") }, false},
		"the fault may have had no effect": {func(o *checktest.Outage) { o.Phase(2, 1, histories.Inject, "pause", "", "n3") }, false},
		"the fault may be healed": {func(o *checktest.Outage) {
			o.Injects(1, 1, "kill", "", "n3")
			o.Phase(2, 1, histories.Stuck, "kill", "", "n3")
		}, false},
		"another node exited":     {func(o *checktest.Outage) { o.Exit(2, "n3") }, false},
		"the harness lost a host": {func(o *checktest.Outage) { o.Injects(2, 1, "kill", "", "n3"); o.Lose(12, 4, "n3") }, false},
		"a paused node was killed, and runs": {func(o *checktest.Outage) {
			o.Injects(1, 1, "pause", "", "n3")
			o.Injects(1.2, 2, "kill", "", "n3")
			o.Phase(2, 2, histories.Healed, "kill", "", "n3")
		}, false},
	} {
		o := &checktest.Outage{Nodes: []string{"n1", "n2", "n3"}}
		o.Clients(0, 2, o.Nodes...)
		c.happens(o)
		o.Clients(3, 30)
		result, e := judged(o, t, &QuorumServes{Bound: 10 * time.Second})
		if (result.Verdict == checkers.Invalid) != c.quorum || !c.quorum && !result.Skipped() {
			t.Errorf("%s: %s: %s", name, result.Verdict, result.Summary)
		}
		if c.quorum && (len(e.Silent) != 1 || len(e.Silent[0].Operations) != maxSilentOperations ||
			e.Silent[0].Operations[0].Call < 13*time.Second || e.Silent[0].To < 29*time.Second) {
			t.Errorf("%s: %+v", name, e.Silent)
		}
	}
}

// Two of five nodes are removed, and n3 is killed at the second 5, which leaves n1 and n2.
func TestRemovedNodesDoNotCountForAQuorumOnceAnUpdateHasConfirmedThat(t *testing.T) {
	update := func(o *checktest.Outage, from, to float64) {
		o.At(from, histories.Event{Process: 9000, Type: histories.Invoke, F: "write", Node: "n1"})
		o.At(to, histories.Event{Process: 9000, Type: histories.OK, F: "write", Node: "n1"})
	}
	for name, c := range map[string]struct {
		fault   string
		happens func(o *checktest.Outage)
		quorum  bool
	}{
		"an update follows":             {"remove", func(o *checktest.Outage) { update(o, 3, 3.1) }, true},
		"no update follows":             {"remove", func(*checktest.Outage) {}, false},
		"the update was sent before":    {"remove", func(o *checktest.Outage) { update(o, 2, 3.1) }, false},
		"the two nodes are only killed": {"kill", func(o *checktest.Outage) { update(o, 3, 3.1) }, false},
		"one is being added again": {"remove", func(o *checktest.Outage) {
			update(o, 3, 3.1)
			o.Phase(4, 2, histories.Heal, "remove", "", "n4")
			o.Injects(4.5, 5, "partition", "n4>n1 n4>n2 n1>n4 n2>n4", "n4")
		}, false},
		"a voter has restarted since the update": {"remove", func(o *checktest.Outage) {
			update(o, 3, 3.1)
			o.Injects(3.5, 4, "kill", "", "n2")
			o.Phase(4, 4, histories.Healed, "kill", "", "n2")
		}, false},
	} {
		for _, serves := range []bool{false, true} {
			o := &checktest.Outage{Nodes: []string{"n1", "n2", "n3", "n4", "n5"}}
			o.Clients(0, 1, o.Nodes...)
			o.Injects(1, 1, c.fault, "", "n5")
			o.Injects(2, 2, c.fault, "", "n4")
			c.happens(o)
			o.Injects(5, 3, "kill", "", "n3")
			want := checkers.Invalid
			if serves {
				o.Clients(6, 30, "n1", "n2")
				want = checkers.Valid
			} else {
				o.Clients(6, 30)
			}
			result, _ := judged(o, t, &QuorumServes{Bound: 10 * time.Second})
			if c.quorum && (result.Verdict != want || result.Skipped()) || !c.quorum && !serves && !result.Skipped() {
				t.Errorf("%s, and they serve (%t): %s: %s", name, serves, result.Verdict, result.Summary)
			}
		}
	}
}

func TestTheOthersMustServeBesideAStalledDiskOnlyIfThatIsPromised(t *testing.T) {
	for name, c := range map[string]struct {
		kind     string
		survives []string
		serving  []string
		verdict  checkers.Verdict
		needs    checkers.Need
	}{
		"the promise is broken": {"stall", []string{declared.StalledDisk}, nil, checkers.Invalid, ""},
		"the promise is kept":   {"stall", []string{declared.StalledDisk}, []string{"n1"}, checkers.Valid, ""},
		"nothing is promised":   {"stall", nil, nil, checkers.Valid, checkers.NeedStalledDisk},
		"the disk is only slow": {"slow", []string{declared.StalledDisk}, nil, checkers.Valid, checkers.NeedLongerFaults},
	} {
		o := &checktest.Outage{Nodes: []string{"n1", "n2", "n3"}}
		o.Clients(0, 2, o.Nodes...)
		o.Injects(2, 1, "disk", "", "n3")
		o.Events[len(o.Events)-1].Fault.Params = map[string]string{"kind": c.kind}
		o.Clients(3, 30, c.serving...)
		slices.SortStableFunc(o.Events, func(a, b histories.Event) int { return int(a.Time - b.Time) })
		run := &checkers.Run{Nodes: o.Nodes, History: o.Events, Faults: checktest.Effects}
		run.Traits.Survives = c.survives
		result := (&QuorumServes{Bound: 10 * time.Second}).Check(t.Context(), run)
		if result.Verdict != c.verdict || result.Needs != c.needs {
			t.Errorf("%s: %s, and needs %q: %s", name, result.Verdict, result.Needs, result.Summary)
		}
	}
}

func TestAQuorumThatServesIsValid(t *testing.T) {
	bound := &QuorumServes{Bound: 10 * time.Second}
	for name, c := range map[string]struct {
		history func(o *checktest.Outage)
		skipped bool
	}{
		"within the limit": {func(o *checktest.Outage) { o.Clients(3, 11); o.Clients(11, 30, "n1", "n2") }, false},
		"the answer is that of a node beyond the partition, whose client tried several": {func(o *checktest.Outage) {
			o.Clients(3, 30, "n3")
		}, false},
		"only the clients of the isolated node ask": {func(o *checktest.Outage) {
			o.Nodes = []string{"n3"}
			o.Clients(3, 30)
			o.Nodes = []string{"n1", "n2", "n3"}
		}, true},
		"no client asks one of its nodes": {func(o *checktest.Outage) {
			o.Nodes = []string{"n1"}
			o.Clients(3, 30)
			o.Nodes = []string{"n1", "n2", "n3"}
		}, true},
		"each fault costs another election": {func(o *checktest.Outage) {
			for id := 2; id < 5; id++ {
				at := float64(8 * (id - 1))
				o.Injects(at, id, "kill", "", "n1")
				o.Phase(at+0.5, id, histories.Healed, "kill", "", "n1")
			}
			o.Clients(3, 30)
		}, true},
	} {
		o := &checktest.Outage{Nodes: []string{"n1", "n2", "n3"}}
		o.Clients(0, 2, o.Nodes...)
		o.Injects(2, 1, "partition", checktest.Isolated, "n3")
		c.history(o)
		if result, _ := judged(o, t, bound); result.Verdict != checkers.Valid || result.Skipped() != c.skipped {
			t.Errorf("%s: %s: %s", name, result.Verdict, result.Summary)
		}
	}
}

func TestAnOutageCountsAlthoughOnlyTheHealingEndsIt(t *testing.T) {
	for until, want := range map[float64]checkers.Verdict{29: checkers.Unknown, 9: checkers.Valid} {
		o := &checktest.Outage{Nodes: []string{"n1", "n2", "n3"}}
		o.Clients(0, 2, o.Nodes...)
		o.Injects(2, 1, "partition", checktest.Isolated, "n3")
		for _, node := range o.Nodes {
			o.Asks(node, 3, until, histories.Info, false)
		}
		if result, _ := judged(o, t, &QuorumServes{Bound: 10 * time.Second}); result.Verdict != want {
			t.Errorf("the requests wait until %v s: %s: %s", until, result.Verdict, result.Summary)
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
		want    checkers.Verdict
	}{{partial, true, checkers.Invalid}, {partial, false, checkers.Valid}, {ring, true, checkers.Valid}} {
		o := &checktest.Outage{Nodes: []string{"n1", "n2", "n3", "n4", "n5"}}
		o.Clients(0, 2, o.Nodes...)
		o.Injects(2, 1, "partition", c.cut, o.Nodes...)
		o.Clients(3, 30)
		result, e := judged(o, t, &QuorumServes{Bound: 10 * time.Second, Partial: c.partial})
		if result.Verdict != c.want || c.want == checkers.Invalid && !slices.Equal(e.Silent[0].Quorum, []string{"n1", "n2", "n3"}) {
			t.Errorf("%+v: %s: %s", c, result.Verdict, result.Summary)
		}
	}
}

// With copies on five of seven nodes, four nodes may have only two of them.
func TestAMajorityOfTheNodesMayLackAMajorityOfTheCopies(t *testing.T) {
	for copies, want := range map[int]checkers.Verdict{0: checkers.Invalid, 5: checkers.Valid} {
		o := &checktest.Outage{Nodes: []string{"n1", "n2", "n3", "n4", "n5", "n6", "n7"}}
		o.Clients(0, 2, o.Nodes...)
		o.Injects(2, 1, "kill", "", "n5", "n6", "n7")
		o.Clients(3, 30)
		if result, _ := judged(o, t, &QuorumServes{Bound: 10 * time.Second, Copies: copies}); result.Verdict != want {
			t.Errorf("%d copies: %s: %s", copies, result.Verdict, result.Summary)
		}
	}
}

func TestAQuorumThatAnswersOnlyReadsDoesNotServe(t *testing.T) {
	for name, c := range map[string]struct {
		succeeds func(second float64) bool
		want     checkers.Verdict
	}{
		"updates succeed until the fault":  {func(second float64) bool { return second < 2 }, checkers.Invalid},
		"an update succeeds now and then":  {func(second float64) bool { return int(second)%8 == 0 }, checkers.Valid},
		"the client's updates never do so": {func(float64) bool { return false }, checkers.Valid},
	} {
		o := &checktest.Outage{Nodes: []string{"n1", "n2", "n3"}}
		o.Injects(2, 1, "pause", "", "n3")
		for at := range 30 {
			for _, node := range o.Nodes {
				ends := histories.Info
				if c.succeeds(float64(at)) {
					ends = histories.OK
				}
				o.Asks(node, float64(at), float64(at)+0.9, ends, false)
			}
		}
		for i := range o.Events {
			if o.Events[i].Process >= 0 {
				o.Events[i].F = "write"
			}
		}
		o.Clients(0, 30, "n1", "n2")
		result, _ := judged(o, t, &QuorumServes{Bound: 10 * time.Second})
		if result.Verdict != c.want || c.want == checkers.Invalid && !strings.Contains(result.Summary, "no update succeeded") {
			t.Errorf("%s: %s: %s", name, result.Verdict, result.Summary)
		}
	}
}
