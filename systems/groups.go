package systems

import (
	"context"
	"strconv"

	"github.com/capsize-raft/capsize/clusters"
)

// Groups describes the Raft groups of a system that has several on each node. The zero value describes a single group.
// The nodes report their groups in [histories.Status].Groups and [histories.State].Groups.
type Groups struct {
	// Names are the groups, without incarnations, and including those that hold no keys.
	Names []string
	// Of returns the name of the group that holds a key. Nil: that is unknown. It can be called concurrently.
	Of func(key string) string
	// Spanning is true if a transaction or a range may have keys of several groups.
	Spanning bool
	// FixedMembers is true if the system has no [Capabilities].Membership with these groups, although it has one without.
	FixedMembers bool
	// Max is the largest number of groups that a plan can ask for. 0: the number is fixed.
	Max int
}

// keyTries is the number of keys that are tried for each group. A uniform hash misses a group with probability e^-40.
const keyTries = 40

// Keys returns a key of each group that holds keys, by the name of the group. No workload uses these keys.
func (g Groups) Keys() map[string]string {
	keys := make(map[string]string)
	for i := 0; g.Of != nil && len(keys) < len(g.Names) && i < keyTries*len(g.Names); i++ {
		key := "capsize-group-" + strconv.Itoa(i)
		if name := g.Of(key); name != "" && keys[name] == "" {
			keys[name] = key
		}
	}
	return keys
}

// GroupChanges are the requests that change one of several Raft groups while all processes keep running. Each function
// sends one request, and is optional. The harness repeats a request until the nodes report its result. An error that is
// marked with [histories.Definite] proves that the request has no effect.
type GroupChanges struct {
	// Members returns the members of a group according to one node. Every change of the replicas needs it.
	Members func(ctx context.Context, c clusters.Cluster, group, node string) ([]Member, error)
	// Add takes the next step towards a voter on the node, such as the promotion of its learner. Remove takes the next
	// step towards a node without a replica.
	Add, Remove GroupCall
	// Resize and Move replace Add and Remove in a system that chooses the nodes itself. Resize sets the number of voters,
	// and Move replaces the replica of the node by one on another node.
	Resize, Move GroupCall
	// MaxVoters is the largest size of a group. 0: it can have a voter on every node.
	MaxVoters int
	// Transfer makes the node the leader of the group.
	Transfer GroupCall

	// Scratch names a further group that does not exist at first. It holds the keys that begin with [ScratchPrefix].
	Scratch string
	// Create and Delete ask the node to create or delete that group, and succeed also if that has been done before.
	Create, Delete GroupCall
}

// ScratchPrefix begins the keys of the group [GroupChanges].Scratch. No workload uses them.
const ScratchPrefix = "capsize-scratch-"

// GroupCall sends one request about a Raft group.
type GroupCall func(ctx context.Context, c clusters.Cluster, r GroupRequest) error

// GroupRequest has the arguments of a [GroupCall].
type GroupRequest struct {
	Group  string
	Leader string // of the group; empty for Create and Delete
	Node   string // that the request is about; empty for Resize
	// Listed is the member on Node. Its field Node is empty if the group has none there.
	Listed Member
	Voters int // for Resize
	// RemoveFirst asks Move to give up the old replica at once, as an operator does after the loss of a disk.
	RemoveFirst bool
}
