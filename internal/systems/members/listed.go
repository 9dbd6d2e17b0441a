package members

// This file passes the members of a cluster to an adapter that would otherwise list them before its request. Many
// systems need a quorum for that list, so a leader that has lost its quorum would never get the request.
// The list travels in the context for the reason that package attached gives, which cannot import its type.

import (
	"context"

	"github.com/capsize-raft/capsize/clusters"
)

// Lists has the members as some nodes have just listed them, by node.
type Lists map[string][]clusters.Member

type listsKey struct{}

// WithLists returns a context that has some lists.
func WithLists(ctx context.Context, lists Lists) context.Context {
	return context.WithValue(ctx, listsKey{}, lists)
}

// listedBy returns the list of a node that [WithLists] was given, or nil.
func listedBy(ctx context.Context, node string) []clusters.Member {
	lists, _ := ctx.Value(listsKey{}).(Lists)
	return lists[node]
}
