package phases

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
	"github.com/capsize-raft/capsize/internal/run/evidence"
	"github.com/capsize-raft/capsize/nemesis/membership"
)

// memberLists compares the members that the nodes list, whoever has asked them. Its zero value is empty, and it is safe
// for concurrent use.
type memberLists struct {
	mu       sync.Mutex
	latest   map[string]memberList
	reported time.Duration // when the last difference was recorded
}

type memberList struct {
	text         string
	nodes        []string
	since, until time.Duration // when the node has first and last given it
}

// membersLag is how long the lists of two nodes may differ. A follower hears of a commit with the next heartbeat.
const membersLag = 3 * time.Second

// note records an [evidence.MembersDiffer] if the list of a node has long differed from that of another one.
func (m *memberLists) note(history History, node string, members []clusters.Member) {
	now := history.Elapsed()
	own := memberList{text: describeMembers(members), since: now, until: now}
	own.nodes = lists.Map(members, func(member clusters.Member) string { return member.Node })
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.latest == nil {
		m.latest = make(map[string]memberList)
	}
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
			Observed(history, histories.Event{F: evidence.MembersDiffer, Node: node, Error: text, Since: since})
		}
	}
}

// describeMembers returns members in the order of their names, without their IDs.
func describeMembers(members []clusters.Member) string {
	members = lists.Map(members, func(m clusters.Member) clusters.Member {
		return clusters.Member{Node: m.Node, Voter: m.Voter, Unnumbered: true}
	})
	slices.SortFunc(members, func(a, b clusters.Member) int { return cmp.Compare(a.Node, b.Node) })
	return membership.Describe(members)
}
