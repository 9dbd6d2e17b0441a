package control

import (
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
)

// twoPeerPorts is a cluster whose links are named after their nodes and ports.
type twoPeerPorts struct{ clusters.Cluster }

func (twoPeerPorts) Nodes() []string { return []string{"n1", "n2", "n3"} }

func (c twoPeerPorts) Links(to string) []clusters.Link {
	all := []clusters.Link{{From: clusters.Client, To: to}}
	for _, port := range []string{"raft", "gossip"} {
		for _, from := range c.Nodes() {
			if from != to {
				all = append(all, clusters.Link{From: from, To: to, Listen: from + ">" + to + " " + port})
			}
		}
	}
	return all
}

func TestTheOppositeOfALinkHasTheSamePort(t *testing.T) {
	var got []string
	for _, link := range oppositeLinks(twoPeerPorts{}, "n2") {
		got = append(got, link.Listen)
	}
	if want := []string{"", "n2>n1 raft", "n2>n3 raft", "n2>n1 gossip", "n2>n3 gossip"}; !slices.Equal(got, want) {
		t.Errorf("the opposite links are %q, want %q", got, want)
	}
}
