package systems

import (
	"context"
	"errors"
	"net/url"
	"slices"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
)

// AskLeader sends an operation to a node. If the node refuses it with a [histories.NotLeader], AskLeader
// tries the leader that the answer names, or the next of nodes, and each node at most once. The next one also
// follows a node to which nothing could be sent ([histories.ErrNotSent]), unless the operation is pinned: then
// the first node must answer, if only that it is not the leader. AskLeader returns the last node that it tried,
// with that node's error.
func AskLeader(
	ctx context.Context, nodes []string, node string, pinned bool, ask func(node string) error,
) (string, error) {
	left := slices.Clone(nodes)
	for first := true; ; first = false {
		at := slices.Index(left, node)
		if at >= 0 { // the nodes after this one come first
			left = slices.Concat(left[at+1:], left[:at])
		}
		err := ask(node)
		refused := (*histories.NotLeader)(nil)
		passesOn := errors.As(err, &refused) || errors.Is(err, histories.ErrNotSent) && !(first && pinned)
		if !passesOn || len(left) == 0 || ctx.Err() != nil {
			return node, err
		}
		if refused == nil || !slices.Contains(left, refused.Leader) {
			node = left[0]
		} else {
			node = refused.Leader
		}
	}
}

// NodeAt returns the node that an answer of the system names as the leader: by the node's name, by one of its
// addresses, host:port, or by a URL with such an address. It returns "" for any other text.
func NodeAt(c clusters.Cluster, ports []clusters.Port, leader string) string {
	nodes := c.Nodes()
	if leader == "" || slices.Contains(nodes, leader) {
		return leader
	}
	if at, err := url.Parse(leader); err == nil && at.Host != "" {
		leader = at.Host
	}
	for _, node := range nodes {
		for _, port := range ports {
			own := c.Listen(node, port.Name)
			if own == leader || c.Dial(clusters.Client, node, port.Name) == leader || clusters.ByName(c, node, own) == leader {
				return node
			}
		}
	}
	// The addresses of the links come last, because there are many of them.
	for _, node := range nodes {
		for _, port := range ports {
			dialsLeader := func(peer string) bool { return peer != node && c.Dial(peer, node, port.Name) == leader }
			if slices.ContainsFunc(nodes, dialsLeader) {
				return node
			}
		}
	}
	return ""
}
