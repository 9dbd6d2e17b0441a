package agent

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

func TestAnAgentShapesWhatItsPeersSendAndHealsIt(t *testing.T) {
	if !proctest.InNamespace(t, roleVariable) {
		return
	}
	for name, a := range families {
		t.Run(name, func(t *testing.T) {
			s := newSession(t)
			s.hello(func(h *Hello) {
				h.Node, h.Peers = "n1", map[string]Peer{"n1": {Address: a.self}, "n2": {Address: a.peer}}
			})
			for _, ability := range must(s, Survey{}).Abilities {
				// Only link proxies reset connections and change streams.
				if strings.HasPrefix(ability.Name, "packet.") && (ability.How == "") != (ability.Name == faultspec.PacketReset || ability.Name == "packet.garble") {
					t.Fatalf("%+v", ability)
				}
			}
			all := faultspec.Shape{Loss: 1}
			lossy := Shape{Pairs: []faultspec.ShapedPair{{From: "n2", To: "n1", Shape: all}, {From: "n1", To: "n2", Shape: all}}}
			must(s, lossy)
			if got := datagrams(t, a.peer, a.self, 5, 0); got != 0 {
				t.Errorf("%d datagrams arrived of a peer whose packets are all lost", got)
			}
			if got := datagrams(t, a.self, a.peer, 5, 5); got != 5 {
				t.Errorf("%d of 5 arrive at the peer: that direction is the peer's to shape", got)
			}
			eventually(t, "the agent has read the datagrams", func() bool {
				counts := must(s, lossy).Counts
				return len(counts) > 0 && counts[0].Count.Seen >= 5
			})
			if got := must(s, lossy).Counts; len(got) != 1 || got[0] != (ShapedCount{faultspec.Pair{From: "n2", To: "n1"}, faultspec.Count{Seen: 5, Lost: 5}}) {
				t.Errorf("counts %+v", got)
			}
			// A partition over it, and its heal, leave the shape in force.
			must(s, Block{Pairs: []faultspec.Pair{{From: "n2", To: "n1"}}})
			must(s, Block{})
			if got := datagrams(t, a.peer, a.self, 5, 0); got != 0 {
				t.Errorf("%d datagrams arrived after the heal of a partition", got)
			}
			must(s, Shape{})
			if got := datagrams(t, a.peer, a.self, 5, 5); got != 5 {
				t.Errorf("%d of 5 arrive after the heal", got)
			}
			if r := s.call(Shape{Pairs: []faultspec.ShapedPair{{From: "n9", To: "n1", Shape: all}}}); !strings.Contains(r.Error, `unknown node "n9"`) {
				t.Errorf("a node that is not known: %q", r.Error)
			}
			must(s, lossy)
			must(s, Bye{})
			if got := tableNames(t); len(got) != 0 {
				t.Errorf("the agent left tables %v", got)
			}
		})
	}
}

func TestAShapeThatWasOvertakenIsRefused(t *testing.T) {
	if !proctest.InNamespace(t, roleVariable) {
		return
	}
	p := newPacketTool(helloWithout3("127.0.0.1", "127.0.0.2"), noBarrier{})
	if p.shaper == nil {
		t.Fatal(p.why)
	}
	defer func() { _ = p.heal(t.Context()) }()
	if _, err := p.shape(2, nil); err != nil {
		t.Fatal(err)
	}
	_, err := p.shape(1, []faultspec.ShapedPair{{From: "n2", To: "n1", Shape: faultspec.Shape{Delay: time.Second}}})
	if err == nil || !strings.Contains(err.Error(), "overtaken") || len(p.shaper.Counts()) != 0 {
		t.Errorf("%v, shaped %v", err, p.shaper.Counts())
	}
}

func TestPeersOfOneAddressCannotBeShaped(t *testing.T) {
	p := newPacketTool(helloWithout3("127.0.0.1", "::ffff:127.0.0.1"), noBarrier{})
	if p.shaper != nil || !strings.Contains(p.why.Error(), "n1 and n2 share the address "+netip.MustParseAddr("127.0.0.1").String()) {
		t.Errorf("%v", p.why)
	}
	if _, err := p.shape(1, []faultspec.ShapedPair{{From: "n2", To: "n1", Shape: faultspec.Shape{Loss: 1}}}); err == nil {
		t.Error("a shape without a shaper was accepted")
	}
}

// helloWithout3 is of nodes that all have addresses.
func helloWithout3(self, peer string) *Hello {
	h := helloWith(self, peer)
	delete(h.Peers, "n3")
	return h
}
