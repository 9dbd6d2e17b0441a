package members

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nemesis/membership"
	"github.com/capsize-raft/capsize/internal/record/evidence"
	"github.com/capsize-raft/capsize/internal/run/observer"
)

// listComparison compares the members that different nodes list, whoever has asked them. It is safe for concurrent use.
type listComparison struct {
	mu     sync.Mutex
	latest map[string]memberList
	// reported is when the last difference was recorded.
	reported time.Duration
}

type memberList struct {
	text    string
	nodes   []string
	isJoint bool
	// since and until are when the node first and last gave this list.
	since, until time.Duration
}

// membersLag is how long the lists of two nodes may differ. A follower hears of a commit with the next heartbeat.
const membersLag = 3 * time.Second

// add records an [evidence.MembersDiffer] if a node's list has long differed from another node's list.
func (m *listComparison) add(history observer.History, node string, members []clusters.Member) {
	now := history.Elapsed()
	own := memberList{text: Describe(members), nodes: Names(members), isJoint: IsJoint(members), since: now, until: now}
	m.mu.Lock()
	defer m.mu.Unlock()
	if before := m.latest[node]; before.text == own.text && now-before.until < membersLag {
		own.since = before.since
	}
	m.latest[node] = own
	for _, name := range slices.Sorted(maps.Keys(m.latest)) {
		other := m.latest[name]
		since := max(own.since, other.since, m.reported)
		arePeers := slices.Contains(own.nodes, name) && slices.Contains(other.nodes, node)
		if arePeers && other.text != own.text && other.until-since >= membersLag {
			m.reported = now
			text := fmt.Sprintf("%s lists %s; %s lists %s", node, own.text, name, other.text)
			observer.Record(history, histories.Event{F: evidence.MembersDiffer, Node: node, Error: text, Since: since})
		}
	}
}

// wasJoint reports whether the last list of a node showed a joint configuration.
func (m *listComparison) wasJoint(node string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.latest[node].isJoint
}

// Describe returns members in the order of their names, without their IDs.
func Describe(members []clusters.Member) string {
	members = lists.Map(members, func(m clusters.Member) clusters.Member {
		return clusters.Member{Node: m.Node, Voter: m.Voter, Unnumbered: true}
	})
	slices.SortFunc(members, func(a, b clusters.Member) int { return cmp.Compare(a.Node, b.Node) })
	return membership.Describe(members)
}

// StateIn returns what a node is according to a list of the members.
func StateIn(list []clusters.Member, node string) faultspec.State {
	at := slices.IndexFunc(list, func(m clusters.Member) bool { return m.Node == node })
	switch {
	case at < 0:
		return faultspec.Removed
	case list[at].Voter:
		return faultspec.Voter
	}
	return faultspec.Learner
}

// Names returns the names of all members in a list.
func Names(list []clusters.Member) []string {
	return lists.Map(list, func(m clusters.Member) string { return m.Node })
}

// Voters returns the names of the voters in a list.
func Voters(list []clusters.Member) []string {
	return Names(lists.Filter(list, func(m clusters.Member) bool { return m.Voter }))
}

// IsJoint reports whether a list shows a joint configuration, in which a change is still under way.
func IsJoint(list []clusters.Member) bool {
	return slices.ContainsFunc(list, func(m clusters.Member) bool { return m.Joint })
}
