package nats

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
)

// group is what a server reports about its replica in a Raft group.
type group struct {
	ID      string `json:"id"`
	State   string `json:"state"`
	Leader  string `json:"leader"`
	Term    uint64 `json:"term"`
	Commit  uint64 `json:"committed"`
	Applied uint64 `json:"applied"`
	// Paused and CatchingUp are true while the replica fetches what it lacks.
	Paused     bool `json:"paused"`
	CatchingUp bool `json:"catching_up"`
	// Peers are the other replicas by ID. A name is empty if the server does not know it.
	Peers map[string]struct {
		Name string `json:"name"`
	} `json:"peers"`

	name   string // JetStream's, such as S-R3F-HNBHI9G9
	bucket bucket
}

// reportedAs returns the name of a bucket's Raft group with its incarnation: JetStream's random part of the name, which
// is new if a lost bucket is created again.
func (b bucket) reportedAs(raftName string) string {
	return b.group() + "#" + raftName[strings.LastIndex(raftName, "-")+1:]
}

// Status asks a node for its replicas in the Raft groups. Role and term are from the same time.
func (s *System) Status(ctx context.Context, c clusters.Cluster, node string) (histories.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	status, err := s.bucketStatus(ctx, c, node)
	if err != nil || s.buckets == 0 {
		return status, err
	}
	meta, err := s.metaGroup(ctx, c, node)
	*status.Groups = append(*status.Groups, s.statusOf(c, metaGroup, meta))
	return status, err
}

// bucketStatus is the status without the meta group.
func (s *System) bucketStatus(ctx context.Context, c clusters.Cluster, node string) (histories.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	groups, err := s.bucketGroups(ctx, c, node)
	if err != nil {
		return histories.Status{}, err
	}
	if s.buckets == 0 {
		return s.statusOf(c, "", groups[0]).Status, nil
	}
	list := make([]histories.GroupStatus, len(groups))
	for i, g := range groups {
		list[i] = s.statusOf(c, g.bucket.reportedAs(g.name), g)
	}
	return histories.Status{Up: true, Groups: &list}, nil
}

// statusOf omits the members if the server does not know the name of each.
func (s *System) statusOf(c clusters.Cluster, name string, g group) histories.GroupStatus {
	leader, _ := memberOf(c.Nodes(), s.nameOf(g.Leader))
	status := histories.GroupStatus{Group: name,
		Up: true, Term: g.Term, Role: strings.ToLower(g.State), Commit: g.Commit, Applied: g.Applied, Leader: leader.Node}
	for _, server := range s.serversOf(g) {
		member, known := memberOf(c.Nodes(), server)
		if !known {
			status.Members = nil
			break
		}
		status.Members = append(status.Members, member.Node)
	}
	slices.Sort(status.Members)
	return status
}

// serversOf returns the names of the servers with a replica; "" for one that is unknown.
func (s *System) serversOf(g group) []string {
	servers := []string{s.nameOf(g.ID)}
	for id, peer := range g.Peers {
		servers = append(servers, cmp.Or(peer.Name, s.nameOf(id)))
	}
	return servers
}

// nameOf returns the name of a server, or "" if it is unknown.
func (s *System) nameOf(id string) string {
	name, _ := s.names.Load(id)
	server, _ := name.(string)
	return server
}

// bucketGroups asks a node for its replicas in the Raft groups of the buckets, in their order.
func (s *System) bucketGroups(ctx context.Context, c clusters.Cluster, node string) ([]group, error) {
	groups, err := s.groups(ctx, c, node, "$G", "S-") // those of streams
	if err != nil {
		return nil, err
	}
	if s.buckets == 0 {
		if len(groups) == 0 {
			return nil, fmt.Errorf("%s is not in the Raft group of the bucket", node)
		}
		groups[0].bucket = onlyBucket
		return groups[:1], nil
	}
	if !s.findBuckets(groups) {
		if _, err := s.replicas(ctx, c, node); err != nil {
			return nil, err
		}
		s.findBuckets(groups)
	}
	groups = slices.DeleteFunc(groups, func(g group) bool { return g.bucket == "" }) // its stream is not running yet
	slices.SortStableFunc(groups, func(a, b group) int {
		return histories.CompareGroups(a.bucket.group(), b.bucket.group())
	})
	return groups, nil
}

// findBuckets sets the bucket of each group, and reports whether all are known.
func (s *System) findBuckets(groups []group) bool {
	for i := range groups {
		found, _ := s.streams.Load(groups[i].name)
		groups[i].bucket, _ = found.(bucket)
	}
	return !slices.ContainsFunc(groups, func(g group) bool { return g.bucket == "" })
}

// metaGroup asks a node for its replica in the Raft group of all servers.
func (s *System) metaGroup(ctx context.Context, c clusters.Cluster, node string) (group, error) {
	groups, err := s.groups(ctx, c, node, "$SYS", "_meta_")
	if err != nil || len(groups) == 0 {
		return group{}, cmp.Or(err, fmt.Errorf("%s is not in the meta group", node))
	}
	return groups[0], nil
}

// groups asks a node for its replicas in the Raft groups of an account whose names begin with prefix.
func (s *System) groups(ctx context.Context, c clusters.Cluster, node, account, prefix string) (list []group, _ error) {
	var accounts map[string]map[string]group
	if err := s.ask(ctx, c, node, "/raftz?acc="+account, &accounts); err != nil {
		return nil, err
	}
	for _, name := range slices.Sorted(maps.Keys(accounts[account])) {
		if g := accounts[account][name]; strings.HasPrefix(name, prefix) {
			g.name = name
			list = append(list, g)
			s.names.LoadOrStore(g.ID, s.serverOn(node))
		}
	}
	return list, nil
}

// State asks a node for the last revision in each of its replicas, and for the number and size of its messages.
// JetStream has no digest of the content, but all replicas delete the same messages.
//
// A replica that catches up from a snapshot first deletes the messages that later revisions have replaced, and only
// then fetches these revisions. Meanwhile its messages are those of no revision, so they are not reported.
func (s *System) State(ctx context.Context, c clusters.Cluster, node string) (histories.State, error) {
	before := s.catchingUp(ctx, c, node)
	replicas, err := s.replicas(ctx, c, node)
	if err != nil {
		return histories.State{}, err
	}
	incomplete := slices.Concat(before, s.catchingUp(ctx, c, node))
	if s.buckets == 0 {
		if found, has := replicas[onlyBucket]; has {
			return found.state(incomplete), nil
		}
		return histories.State{}, fmt.Errorf("%s has no replica of the bucket", node)
	}
	state := histories.State{Groups: make(map[string]histories.State)}
	for b, found := range replicas {
		if found.Group == "" && len(c.Nodes()) > 1 { // a server that starts opens its streams before their Raft groups
			return histories.State{}, fmt.Errorf("the replica of %s on %s is in no Raft group yet", b, node)
		}
		state.Groups[b.reportedAs(found.Group)] = found.state(incomplete)
	}
	return state, nil
}

// catchingUp returns JetStream's names of the Raft groups in which a node fetches what it lacks.
func (s *System) catchingUp(ctx context.Context, c clusters.Cluster, node string) (names []string) {
	groups, _ := s.groups(ctx, c, node, "$G", "S-") // an old release does not have this page
	for _, g := range groups {
		if g.Paused || g.CatchingUp {
			names = append(names, g.name)
		}
	}
	return names
}

// replica is what a server reports about its replica of a bucket.
type replica struct {
	Name  string `json:"name"`
	Group string `json:"stream_raft_group"`
	State struct {
		Messages uint64 `json:"messages"`
		Bytes    uint64 `json:"bytes"`
		Last     uint64 `json:"last_seq"`
	} `json:"state"`
	Cluster struct {
		Others []follower `json:"replicas"`
	} `json:"cluster"`
}

type follower struct {
	Name    string `json:"name"`
	Current bool   `json:"current"` // it has all messages
}

// state omits the messages if the Raft group is among the incomplete ones.
func (r replica) state(incomplete []string) histories.State {
	if slices.Contains(incomplete, r.Group) {
		return histories.State{At: r.State.Last}
	}
	return histories.State{At: r.State.Last, Parts: map[string]string{
		"messages": strconv.FormatUint(r.State.Messages, 10), "bytes": strconv.FormatUint(r.State.Bytes, 10),
	}}
}

// replicas asks a node for its replicas, and notes their Raft groups.
func (s *System) replicas(ctx context.Context, c clusters.Cluster, node string) (map[bucket]replica, error) {
	var answer struct {
		Accounts []struct {
			Streams []replica `json:"stream_detail"`
		} `json:"account_details"`
	}
	if err := s.ask(ctx, c, node, "/jsz?accounts=true&streams=true&raft=true", &answer); err != nil {
		return nil, err
	}
	replicas := make(map[bucket]replica)
	for _, account := range answer.Accounts {
		for _, found := range account.Streams {
			if name, is := strings.CutPrefix(found.Name, "KV_"); is {
				replicas[bucket(name)] = found
				s.streams.Store(found.Group, bucket(name))
			}
		}
	}
	return replicas, nil
}

// ask requests a page of a server's monitoring.
func (s *System) ask(ctx context.Context, c clusters.Cluster, node, page string, into any) error {
	if err := s.web.GetJSON(ctx, "http://"+c.Dial(clusters.Client, node, monitorPort)+page, nil, into); err != nil {
		return fmt.Errorf("%s of %s: %w", page, node, err)
	}
	return nil
}
