//go:build linux

package nemesis

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/internal/base/testenv"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/catalog"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// roundTrip is how long an echo takes over the link from one node to another.
func (f *fixture) roundTrip(from, to string) time.Duration {
	f.t.Helper()
	for _, link := range f.links[to] {
		if link.From != from {
			continue
		}
		talk := dialTest(f.t.(*testing.T), link.Listen)
		began := time.Now()
		talk.say("hello")
		if !talk.hears("hello", patience) {
			f.t.Fatalf("%s does not answer %s", to, from)
		}
		return time.Since(began)
	}
	f.t.Fatalf("no link leads from %s to %s", from, to)
	return 0
}

// expectLessDelayThan waits for one round trip that is shorter than a delay. A busy machine makes some round trips
// longer, but an injected delay makes all of them longer.
func (f *fixture) expectLessDelayThan(delay time.Duration, from, to string) {
	f.t.Helper()
	eventually(f.t, "a round trip from "+from+" to "+to+" in less than "+delay.String(), func() bool {
		return f.roundTrip(from, to) < delay
	})
}

func TestABadNetworkIsFeltOnItsLinksAndOnNoOthers(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 3)
	delay := catalog.KindAnd(delayPackets, "by", "150ms")
	f.during(Step{Fault: "packet", Target: "n1", Duration: time.Minute, Params: delay}, func() {
		for _, pair := range schedule.AllPairs(f.nodes) {
			if pair.From != "n1" && pair.To != "n1" {
				f.expectLessDelayThan(150*time.Millisecond, pair.From, pair.To)
			} else if took := f.roundTrip(pair.From, pair.To); took < 300*time.Millisecond {
				t.Errorf("%s to %s and back in %s, with a delay of 150ms each way", pair.From, pair.To, took)
			}
		}
	})
	f.expectLessDelayThan(100*time.Millisecond, "n1", "n2")
	if proof := f.recorded.phase(t, 1, histories.TookEffect).Fault.Proof; !strings.Contains(proof[0], "delay: of ") || !strings.Contains(proof[0], " packets on 4 pairs ") {
		t.Errorf("landed with %q", proof)
	}
	if proof := f.recorded.phase(t, 1, histories.Healed).Fault.Proof; !slices.Contains(proof, "probes: 6 of 6 open pairs arrived, 0 of 0 cut pairs") {
		t.Errorf("healed with %q", proof)
	}

	f.during(Step{Fault: "packet", Duration: time.Minute, Params: map[string]string{"kind": delayPackets, "by": "200ms", "pairs": "n2>n3"}}, func() {
		if took := f.roundTrip("n2", "n3"); took < 200*time.Millisecond {
			t.Errorf("one way is late by 200ms, and there and back takes %s", took)
		}
		f.expectLessDelayThan(400*time.Millisecond, "n2", "n3")
	})
	for _, kind := range []string{losePackets, corruptPackets, limitRate, resetStreams} {
		f.during(Step{Fault: "packet", Target: "n1", Duration: time.Minute, Params: map[string]string{"kind": kind, "rate": "4KiB", "share": "0.5"}}, func() {})
	}
}

func TestABadNetworkInTheKernel(t *testing.T) {
	testenv.Slow(t)
	if !proctest.InNamespace(t, roleVariable) {
		return
	}
	for _, family := range []string{"IPv4", "IPv6"} {
		t.Run(family, func(t *testing.T) {
			f := newKernelFixture(t, family, 3)
			f.needAbility(faultspec.PacketDelay)
			for _, kind := range catalog.PacketKinds {
				if kind.Name == resetStreams || kind.Name == "garble" { // only link proxies do these
					continue
				}
				params := map[string]string{"kind": kind.Name, "rate": "4KiB", "share": "0.5"}
				f.during(Step{Fault: "packet", Target: "n1", Duration: time.Minute, Params: params}, func() {
					found, err := f.controller.Probe(t.Context(), schedule.AllPairs(f.nodes), func(faultspec.Pair) bool { return true }, time.Second)
					if err != nil || len(found.Arrived) != 6 {
						t.Errorf("%s: probes arrived over %v (%v)", kind.Name, found.Arrived, err)
					}
				})
				if proof := f.recorded.phase(t, 1, histories.TookEffect).Fault.Proof; !strings.HasPrefix(proof[0], kind.Name+": of ") {
					t.Errorf("%s landed with %q", kind.Name, proof)
				}
			}
			late := map[string]string{"kind": delayPackets, "by": "300ms", "direction": incoming}
			f.during(Step{Fault: "packet", Target: "n1", Duration: time.Minute, Params: late}, func() {
				began := time.Now()
				if _, err := f.controller.Probe(t.Context(), []faultspec.Pair{{From: "n2", To: "n1"}}, func(faultspec.Pair) bool { return true }, time.Second); err != nil {
					t.Error(err)
				}
				if took := time.Since(began); took < 300*time.Millisecond {
					t.Errorf("a packet that is held for 300ms arrived within %s", took)
				}
			})
		})
	}
}

func TestABadNetworkThatNobodyMakesHasMissed(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 3, func(c *testCluster) { c.roles["n2"] = "deaf agent" })
	n := f.nemesis(Step{Fault: "packet", Duration: short, Params: map[string]string{"pairs": "n1>n2"}})
	if err := n.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	expectPhases(t, f.recorded, 1, undone...)
	if why := f.recorded.phase(t, 1, histories.Missed).Error; !strings.Contains(why, "none of those on n1->n2") {
		t.Errorf("it missed because of %q", why)
	}
}

func TestFaultsOfTheNetworkOverlapWithoutAlarm(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 3)
	n := f.nemesis(
		Step{Fault: "packet", Target: "all", Duration: 10 * short, Params: catalog.KindAnd(losePackets, "share", "0.7")},
		Step{At: short, Fault: "packet", Target: "n1", Duration: 8 * short, Params: catalog.KindAnd(delayPackets, "by", "200ms")},
		Step{At: 2 * short, Fault: "partition", Target: "n1", Duration: 2 * short, Params: catalog.KindOf(isolate)},
		Step{At: 6 * short, Fault: "packet", Target: "n1", Duration: short, Params: catalog.KindAnd(limitRate, "rate", "8KiB")},
	)
	if err := n.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	for id := range 4 {
		expectPhases(t, f.recorded, id+1, injectedAndHealed...)
	}
	if err := n.HealAll(t.Context()); err != nil {
		t.Error(err)
	}
	f.expectLessDelayThan(150*time.Millisecond, "n1", "n2")
}

func TestWhatABadNetworkIsAbout(t *testing.T) {
	plan := func(target string, params map[string]string) (Planned, error) {
		s := Schedule{Seed: 3, Steps: []Step{{Duration: time.Second, Fault: "packet", Target: target, Params: params}}}
		return s.Plan(1, View{Nodes: names(3), Leader: "n2"})
	}
	for _, c := range []struct {
		target string
		params map[string]string
		want   string
		pairs  int
	}{
		{schedule.Leader, nil, "delay by 100ms, to and from n2", 4},
		{schedule.Leader, catalog.KindAnd(losePackets, "direction", outgoing), "loss of 20 %, from n2", 2},
		{"n1,n3", catalog.KindAnd(limitRate, "direction", incoming), "rate 64KiB per second, to n1 n3", 4},
		{"", catalog.KindAnd(delayPackets, "pairs", "n1>n3,n2-n3"), "delay by 100ms, n1->n3 n2->n3 n3->n2", 3},
		{schedule.All, catalog.KindAnd(delayPackets, "jitter", "20ms"), "delay by 100ms ± 20ms, between all nodes", 6},
	} {
		planned, err := plan(c.target, c.params)
		if err != nil || planned.Detail != c.want || len(planned.Pairs) > 0 || len(planned.Shaped) != c.pairs {
			t.Errorf("%s %v: %q, %v; want %q", c.target, c.params, planned.Detail, err, c.want)
			continue
		}
		again := Schedule{Seed: 9, Steps: []Step{pin(Step{Duration: time.Second, Fault: "packet", Target: c.target, Params: c.params}, planned)}}
		same, err := again.Plan(1, View{Nodes: names(3), Leader: "n1"})
		if err != nil || !cmp.Equal(same.Shaped, planned.Shaped) || same.Shape != planned.Shape || same.Shape == (faultspec.Shape{}) {
			t.Errorf("%+v again: %+v, %v", planned, same, err)
		}
	}
	for _, c := range []struct{ key, value string }{
		{"pairs", "n1>n9"}, {"pairs", "n1-client"}, {"jitter", "200ms"}, {"share", "1"}, {"rate", "1"}, {"kind", "slow"},
	} {
		err := Schedule{Steps: []Step{{Duration: time.Second, Fault: "packet", Params: map[string]string{c.key: c.value}}}}.Validate(names(3), 0)
		var wrong *schedule.Error
		if !errors.As(err, &wrong) || wrong.Key != "params."+c.key || wrong.Value != c.value {
			t.Errorf("%s=%s: %v", c.key, c.value, err)
		}
	}
}

// What another step delays is no proof that a rate is limited.
func TestALimitedRateIsNotProvenByTheDelayOfAnotherStep(t *testing.T) {
	testenv.Slow(t)
	f := newFixture(t, 2)
	n := f.nemesis(
		Step{Fault: "packet", Duration: 5 * time.Second, Params: catalog.KindAnd(delayPackets, "pairs", "n1>n2")},
		Step{At: 2 * short, Fault: "packet", Duration: short, Params: map[string]string{"kind": limitRate, "rate": "1024GiB", "pairs": "n1>n2"}},
	)
	if err := n.Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	expectPhases(t, f.recorded, 1, injectedAndHealed...)
	expectPhases(t, f.recorded, 2, undone...)
}

func TestTheDelayOfLinksOutlastsHealing(t *testing.T) {
	const delay = 25 * time.Millisecond
	f := newFixture(t, 3)
	n := f.nemesis(Step{Fault: "packet", Target: "n1", Duration: 10 * time.Millisecond})
	for _, err := range []error{n.DelayLinks(t.Context(), delay), n.Run(t.Context()), n.HealAll(t.Context())} {
		if err != nil {
			t.Fatal(err)
		}
	}
	expectPhases(t, f.recorded, 1, injectedAndHealed...)
	if took := f.roundTrip("n1", "n2"); took < 2*delay {
		t.Errorf("a round trip takes %s, want at least %s", took, 2*delay)
	}
}
