package replica

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/capsize-raft/capsize/raftnode/internal/varint"
	"github.com/capsize-raft/capsize/raftnode/raft"
)

// Member is a node of the cluster according to the log.
type Member struct {
	ID      uint64
	Name    string
	Address string // for connections from other nodes
}

// Limits for members.
const (
	MaxNameBytes    = 63
	MaxAddressBytes = 255
	maxMembers      = 64 // including learners
)

// Members are the nodes of the cluster as of an applied entry. They are the same on every node that
// applied the same entries.
type Members struct {
	List []Member // by ID
	// Last is the highest ID ever assigned. IDs are never reused: a node that is not in List, but
	// has an ID up to Last, was removed permanently, except from one of several [Groups].
	Last uint64
	// Leaving are members that a joint configuration removes: their votes count until it is left
	// (Raft paper 6), so they must be reachable. Only [Output] contains them.
	Leaving []uint64
}

func (m *Members) find(id uint64) *Member {
	i, found := slices.BinarySearchFunc(m.List, id, func(member Member, id uint64) int {
		return cmp.Compare(member.ID, id)
	})
	if !found {
		return nil
	}
	return &m.List[i]
}

func (m *Members) named(name string) *Member {
	i := slices.IndexFunc(m.List, func(member Member) bool { return member.Name == name })
	if i < 0 {
		return nil
	}
	return &m.List[i]
}

func (m *Members) wasRemoved(id uint64) bool { return id <= m.Last && m.find(id) == nil }

// next returns the members after a change. described has the names and addresses that the change
// sets. next rejects a change that would readmit a removed node under its old ID, whether or not
// that node still has its data, unless it is among the nodes of several groups, which keep theirs.
func (m *Members) next(change raft.ConfChangeV2, described []Member, nodes Members) (Members, error) {
	n := Members{List: slices.Clone(m.List), Last: m.Last}
	for _, c := range change.Changes {
		i := slices.IndexFunc(described, func(member Member) bool { return member.ID == c.NodeID })
		known := n.find(c.NodeID)
		switch {
		case c.Type == raft.ConfChangeRemoveNode && known == nil:
			return Members{}, fmt.Errorf("node %d is not a member", c.NodeID)
		case c.Type == raft.ConfChangeRemoveNode:
			n.List = slices.DeleteFunc(n.List, func(member Member) bool { return member.ID == c.NodeID })
		case known != nil && i >= 0:
			known.Name, known.Address = described[i].Name, described[i].Address
		case n.wasRemoved(c.NodeID) && i >= 0 && nodes.find(c.NodeID) != nil:
			n.List = append(n.List, described[i])
			slices.SortFunc(n.List, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
		case known == nil && (i < 0 || c.NodeID <= n.Last || c.Type == raft.ConfChangeUpdateNode):
			return Members{}, fmt.Errorf("node %d is not a member, and its ID cannot be used again", c.NodeID)
		case known == nil:
			n.Last = c.NodeID
			n.List = append(n.List, described[i]) // the list stays sorted: the ID is the highest
		}
	}
	for i, member := range n.List {
		if slices.ContainsFunc(n.List[:i], func(other Member) bool { return other.Name == member.Name }) {
			return Members{}, fmt.Errorf("two members have the name %s", member.Name)
		}
	}
	if len(n.List) > maxMembers {
		return Members{}, fmt.Errorf("%d members: want at most %d", len(n.List), maxMembers)
	}
	return n, nil
}

// appendMembers encodes members at the end of a message; decodeMembers decodes them.
func appendMembers(b []byte, list []Member) []byte {
	b = binary.AppendUvarint(b, uint64(len(list)))
	for _, m := range list {
		b = binary.AppendUvarint(b, m.ID)
		for _, s := range [...]string{m.Name, m.Address} {
			b = binary.AppendUvarint(b, uint64(len(s)))
			b = append(b, s...)
		}
	}
	return b
}

var errMembers = errors.New("malformed list of members")

func decodeMembers(in *varint.Reader) (list []Member, err error) {
	count := in.Next()
	if count > maxMembers {
		return nil, errMembers
	}
	for range count {
		member := Member{ID: in.Next(), Name: string(in.Bytes(MaxNameBytes)), Address: string(in.Bytes(MaxAddressBytes))}
		if in.Bad() || member.ID == raft.None || member.Name == "" {
			return nil, errMembers
		}
		list = append(list, member)
	}
	if !in.Complete() {
		return nil, errMembers
	}
	return list, nil
}

// encodeContext encodes the context of a membership change: which request proposed it, and the
// names and addresses that it sets.
func encodeContext(t tag, described []Member) []byte {
	return appendMembers(t.appendTo(nil), described)
}

func decodeContext(b []byte) (t tag, described []Member, err error) {
	t, rest := splitTag(b)
	described, err = decodeMembers(varint.NewReader(rest))
	return t, described, err
}

// bootstrap returns the first members of a new cluster for the core. All members must be given the
// same list.
func bootstrap(list []Member) []raft.Peer {
	peers := make([]raft.Peer, len(list))
	for i, m := range list {
		peers[i] = raft.Peer{ID: m.ID, Context: encodeContext(tag{}, []Member{m})}
	}
	return peers
}
