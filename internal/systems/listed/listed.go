// Package listed passes the members of a cluster to an adapter that would otherwise list them before its request. Many
// systems need a quorum for that list, so a leader that has lost its quorum would never get the request.
package listed

import (
	"context"

	"github.com/capsize-raft/capsize/clusters"
)

// Lists has the members as some nodes have just listed them, by node.
type Lists map[string][]clusters.Member

type key struct{}

// With returns a context that has some lists.
func With(ctx context.Context, lists Lists) context.Context {
	return context.WithValue(ctx, key{}, lists)
}

// By returns the list of a node that [With] was given, or nil.
func By(ctx context.Context, node string) []clusters.Member {
	lists, _ := ctx.Value(key{}).(Lists)
	return lists[node]
}
