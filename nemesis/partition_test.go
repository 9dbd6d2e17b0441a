//go:build linux

package nemesis

import (
	"bufio"
	"context"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/catalog"
)

// talk is a connection to a test node.
type talk struct {
	net.Conn
	lines *bufio.Reader
}

func dialTest(t *testing.T, address string) *talk {
	t.Helper()
	c, err := net.DialTimeout("tcp", address, patience)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return &talk{c, bufio.NewReader(c)}
}

func (c *talk) say(text string) { _, _ = io.WriteString(c, text+"\n") }

func (c *talk) hears(text string, within time.Duration) bool {
	_ = c.SetReadDeadline(time.Now().Add(within))
	line, err := c.lines.ReadString('\n')
	return err == nil && line == text+"\n"
}

// during carries out one step, and calls do while it is in force.
func (f *fixture) during(step Step, do func()) {
	f.t.Helper()
	f.recorded.events = nil
	n := f.nemesis(step)
	ctx, stop := context.WithCancel(context.Background())
	over := make(chan error, 1)
	go func() { over <- n.Run(ctx) }()
	defer func() {
		stop()
		if err := <-over; err != nil {
			f.t.Error(err)
		}
		expectPhases(f.t, f.recorded, 1, injectedAndHealed...)
	}()
	eventually(f.t, step.Fault+" is in force", func() bool {
		if phases := f.recorded.phases(1); slices.Contains(phases, histories.Missed) {
			f.t.Fatalf("missed: %s", f.recorded.phase(f.t, 1, histories.Missed).Error)
		}
		return slices.Contains(f.recorded.phases(1), histories.TookEffect)
	})
	do()
}

// Clients are cut for what a connection carries, there and back, and nodes are not.
func TestClientsAreCutFromANodeWhileNodesReachEachOther(t *testing.T) {
	f := newFixture(t, 3)
	for _, c := range []struct {
		direction string
		arrives   bool
		silent    string
	}{
		{bothWays, false, "silent: client->n2 n2->client"},
		{outgoing, true, "silent: n2->client"},
		{incoming, false, "silent: client->n2"},
	} {
		t.Run(c.direction, func(t *testing.T) {
			client, node := dialTest(t, f.Dial(clusters.Client, "n2", "client")), dialTest(t, f.Dial("n1", "n2", "peer"))
			other := dialTest(t, f.Dial(clusters.Client, "n3", "client"))
			ask := func(text string) {
				for _, each := range []*talk{client, node, other} {
					each.say(text + " " + c.direction)
				}
			}
			ask("open")
			if text := "open " + c.direction; !client.hears(text, patience) || !node.hears(text, patience) || !other.hears(text, patience) {
				t.Fatal("an open link does not answer")
			}
			before := strings.Count(f.log("n2"), "cut "+c.direction)
			f.during(Step{Fault: "partition", Target: "n2", Duration: time.Minute, Params: catalog.KindAnd(fromClients, "direction", c.direction)}, func() {
				ask("cut")
				if text := "cut " + c.direction; !node.hears(text, patience) || !other.hears(text, patience) {
					t.Error("more is cut than one node from clients")
				}
				want := 1 // of the other node
				if c.arrives {
					want = 2
					eventually(t, "what the client sends arrives", func() bool { return strings.Count(f.log("n2"), "cut "+c.direction) == before+want })
				}
				if client.hears("cut "+c.direction, window) {
					t.Error("a client was answered")
				}
				f.awaitLog("n2")
				if got := strings.Count(f.log("n2"), "cut "+c.direction) - before; got != want {
					t.Errorf("n2 received %d of the 2 lines, want %d", got, want)
				}
			})
			if !client.hears("cut "+c.direction, patience) {
				t.Error("what was held did not come after the heal")
			}
			proof := f.recorded.phase(t, 1, histories.TookEffect).Fault.Proof
			if last := proof[len(proof)-1]; last != c.silent {
				t.Errorf("landed with the proof %q, want %q", proof, c.silent)
			}
			if !strings.Contains(strings.Join(f.recorded.phase(t, 1, histories.Healed).Fault.Proof, "; "), "12 of 12 open pairs arrived") {
				t.Errorf("healed with the proof %q", f.recorded.phase(t, 1, histories.Healed).Fault.Proof)
			}
		})
	}
}

func TestAnIsolatedNodeLosesItsClientsWhereThatIsAsked(t *testing.T) {
	f := newFixture(t, 3)
	client, other := dialTest(t, f.Dial(clusters.Client, "n1", "client")), dialTest(t, f.Dial(clusters.Client, "n2", "client"))
	f.during(Step{Fault: "partition", Duration: time.Minute, Params: catalog.KindAnd(isolateLeader, "clients", "cut")}, func() {
		client.say("x")
		other.say("x")
		if !other.hears("x", patience) || client.hears("x", window) {
			t.Error("not just the clients of n1 are cut")
		}
	})
	if proof := f.recorded.phase(t, 1, histories.TookEffect).Fault; proof.Detail != "n1 | n2 n3, clients with the rest" || !slices.Contains(proof.Proof, "silent: client->n1 n1->client,n2,n3 n2->n1 n3->n1") {
		t.Errorf("%+v", proof)
	}
}

// Only a probe from where clients are can tell.
func TestACutOfClientsWithoutEffectIsMissed(t *testing.T) {
	f := newFixture(t, 2, func(c *testCluster) { c.roles["n2"] = "deaf agent" })
	n := f.nemesis(Step{Duration: short, Fault: "partition", Target: "n2", Params: catalog.KindOf(fromClients)})
	if err := n.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	expectPhases(t, f.recorded, 1, undone...)
	if why := f.recorded.phase(t, 1, histories.Missed).Error; why != "probes arrived over cut links: client->n2, n2->client" {
		t.Errorf("missed: %s", why)
	}
	if err := n.HealAll(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestAPartitionThatFlapsOpensAndIsCutAgain(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 2)
	link := dialTest(t, f.Dial("n1", "n2", "peer"))
	isCut := func() bool { // the counters begin anew whenever the partition opens
		found, err := f.controller.Probe(t.Context(), nil, nil, 0)
		return err == nil && found.Dropped[faultspec.Pair{From: "n1", To: "n2"}] > 0
	}
	f.during(Step{Fault: "partition", Duration: time.Minute, Params: catalog.KindAnd(halves, "period", "1s")}, func() {
		for _, text := range []string{"first", "second"} {
			link.say(text)
			began := time.Now()
			if !link.hears(text, patience) {
				t.Fatal("it does not open")
			}
			t.Logf("%s: open after %s", text, time.Since(began))
			eventually(t, "it is cut again", func() bool {
				link.say("again")
				if link.hears("again", window) {
					return false
				}
				if isCut() {
					return true
				}
				if !link.hears("again", patience) { // the answer is only late
					t.Fatal("the open link does not answer")
				}
				return false
			})
			if !link.hears("again", patience) {
				t.Fatal("it does not open again")
			}
		}
	})
	healed := f.recorded.phase(t, 1, histories.Healed).Fault.Proof
	if !strings.HasPrefix(healed[0], "flapped every 1s: opened ") || strings.Contains(healed[0], "cut again 0 times") || !strings.HasPrefix(healed[1], "dropped while active: n1->n2 ") {
		t.Errorf("healed with the proof %q", healed)
	}
}

func TestAFlapThatDoesNotHappenIsToldAndHealed(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 2, func(c *testCluster) { c.roles["n2"] = "forgetful agent" })
	run := f.runManually(t, Step{Fault: "partition", Params: catalog.KindAnd(halves, "period", "200ms")})
	run.begin(1)
	eventually(t, "the second cut is missed", func() bool { return slices.Contains(f.recorded.phases(1), histories.Missed) })
	run.end(1)
	expectPhases(t, f.recorded, 1, histories.Inject, histories.TookEffect, histories.Missed, histories.Heal, histories.Healed)
	if why := f.recorded.phase(t, 1, histories.Missed).Error; !strings.Contains(why, "did not continue: cut the partition again: probes arrived over cut links: n1->n2") {
		t.Errorf("missed: %s", why)
	}
}

// The counters begin anew whenever any partition changes.
func TestWhatAStepHeldBackIsCountedThroughOthers(t *testing.T) {
	f := newFixture(t, 3)
	n := f.nemesis()
	inject := func(id int, pairs ...faultspec.Pair) Planned {
		p := Planned{ID: id, Fault: "partition", Pairs: pairs}
		if _, err := (partition{}).Inject(t.Context(), n.injector, p); err != nil {
			t.Fatal(err)
		}
		return p
	}
	link := dialTest(t, f.Dial("n1", "n2", "peer"))
	first := inject(1, faultspec.Pair{From: "n1", To: "n2"})
	link.say(strings.Repeat("x", 1000))
	eventually(t, "it is held", func() bool {
		found, err := f.controller.Probe(t.Context(), nil, nil, 0)
		return err == nil && found.Dropped[first.Pairs[0]] > 1000
	})
	inject(2, faultspec.Pair{From: "n2", To: "n3"}) // the counters begin anew
	for step, dropped := range map[int]bool{1: true, 2: false} {
		proof, err := partition{}.Heal(t.Context(), n.injector, Planned{ID: step, Fault: "partition", Pairs: first.Pairs})
		if err != nil || strings.HasPrefix(proof.Lines[0], "dropped while active: n1->n2 ") != dropped {
			t.Errorf("step %d is healed with %q, %v", step, proof.Lines, err)
		}
	}
}

func TestASurveyTellsWhetherClientsCanBeCut(t *testing.T) {
	f := newFixture(t, 1)
	abilities, err := f.controller.Survey(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(abilities["n1"], func(a faultspec.Ability) bool { return a.Name == faultspec.Clients && a.How == "proxy" && a.Why == "" }) {
		t.Errorf("%+v", abilities)
	}
}

// Nodes that talk past their links cannot be cut there: that is known.
func TestWhetherNodesUseTheirLinksIsKnown(t *testing.T) {
	f := newFixture(t, 2)
	_ = dialTest(t, f.Dial(clusters.Client, "n2", "client")) // a client's link is no node's
	if linked, err := f.controller.Linked(t.Context()); err != nil || linked {
		t.Errorf("before any node connected: %v, %v", linked, err)
	}
	_ = dialTest(t, f.Dial("n1", "n2", "peer"))
	eventually(t, "the link is known to be used", func() bool {
		linked, err := f.controller.Linked(t.Context())
		return err == nil && linked
	})
}

func TestClientsReachOnlyTheIsolatedNode(t *testing.T) {
	f := newFixture(t, 3)
	isolated := dialTest(t, f.Dial(clusters.Client, "n1", "client"))
	other := dialTest(t, f.Dial(clusters.Client, "n2", "client"))
	f.during(Step{Fault: "partition", Duration: time.Minute, Params: catalog.KindAnd(isolateLeader, "clients", "only")}, func() {
		isolated.say("x")
		other.say("x")
		if !isolated.hears("x", patience) || other.hears("x", window) {
			t.Error("clients do not reach n1 alone")
		}
	})
}

func TestAPartitionDeliversOrLosesWhatItHasHeld(t *testing.T) {
	f := newFixture(t, 2)
	for connections, arrives := range map[string]bool{"keep": true, "reset": false} {
		stream := dialTest(t, f.Dial("n1", "n2", "peer"))
		stream.say("open")
		if !stream.hears("open", patience) {
			t.Fatal("the open link does not answer")
		}
		params := catalog.KindAnd(catalog.GivenLinks, "pairs", "n1-n2", "connections", connections)
		f.during(Step{Fault: "partition", Duration: time.Minute, Params: params}, func() { stream.say(connections) })
		answered := stream.hears(connections, patience)
		f.awaitLog("n2")
		if answered != arrives || strings.Contains(f.log("n2"), "received "+connections) != arrives {
			t.Errorf("%s: n2 has logged %q", connections, f.log("n2"))
		}
	}
}
