package conform

import (
	"context"
	"hash/crc32"
	"strconv"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/systems"
)

// sharded is a system whose keys are in groups, each with its own revisions or its own leader.
type sharded struct {
	systems.System    // nothing else is called
	clusters.Cluster  // likewise
	counters, leaders uint32
	revisions         map[uint32]int64
}

func (*sharded) Nodes() []string { return []string{"n1", "n2", "n3"} }

type shardedSystem struct{ *sharded }

func (s shardedSystem) Open(_ clusters.Cluster, node string) (systems.KV, error) {
	return shardedClient{sharded: s.sharded, node: node}, nil
}

type shardedClient struct {
	systems.KV
	sharded *sharded
	node    string
}

func (shardedClient) Close() error { return nil }

func (c shardedClient) Put(_ context.Context, key string, _ int64) (histories.Reply, error) {
	s, sum := c.sharded, crc32.ChecksumIEEE([]byte(key))
	if leader := s.Nodes()[(sum%s.leaders+1)%3]; leader != c.node {
		return histories.Reply{}, &histories.NotLeader{Leader: leader}
	}
	s.revisions[sum%s.counters]++
	return histories.Reply{Revision: s.revisions[sum%s.counters]}, nil
}

func TestSignsOfUndeclaredGroupsLeadToAWarning(t *testing.T) {
	two := systems.Groups{Names: []string{"0", "1"}, Of: func(key string) string {
		return strconv.Itoa(int(crc32.ChecksumIEEE([]byte(key)) % 2))
	}}
	for name, c := range map[string]struct {
		counters, leaders uint32
		declared          systems.Groups
		won               map[string]string // the terms in each node's log
		reported          []histories.GroupStatus
		want              string
	}{
		"one group":                 {1, 1, systems.Groups{}, map[string]string{"n1": "2 4", "n2": "3"}, nil, ""},
		"each election twice":       {1, 1, systems.Groups{}, map[string]string{"n1": "2 2", "n2": "3 3"}, nil, ""},
		"two declared groups":       {2, 2, two, map[string]string{"n1": "2", "n2": "2 3"}, nil, ""},
		"two winners":               {1, 1, systems.Groups{}, map[string]string{"n1": "2", "n3": "2"}, nil, "logs of n1 and n3 have 2"},
		"one node wins in both":     {1, 1, systems.Groups{}, map[string]string{"n1": "2 2", "n2": "3"}, nil, "logs of n1 have 2"},
		"two counters":              {2, 1, systems.Groups{}, nil, nil, "not counted in one log"},
		"more counters than groups": {3, 1, two, nil, nil, "not counted in one log"},
		"two leaders":               {1, 2, systems.Groups{}, nil, nil, "is the leader for the key"},
		"another name":              {2, 2, two, nil, []histories.GroupStatus{{Group: "0#5"}, {Group: "2"}}, "the group 2, which"},
		"another member":            {2, 2, two, nil, []histories.GroupStatus{{Group: "0", Members: []string{"7"}}}, "7 of the group 0"},
	} {
		s := &sharded{counters: c.counters, leaders: c.leaders, revisions: make(map[uint32]int64)}
		b := &bench{System: shardedSystem{s}, Cluster: s, Groups: c.declared}
		b.Log = func(_ context.Context, node string, each func(string)) {
			for term := range strings.FieldsSeq(c.won[node]) {
				each("became leader at term " + term)
			}
		}
		if c.reported != nil {
			b.Status = func(context.Context, string) (histories.Status, error) {
				return histories.Status{Groups: &c.reported}, nil
			}
		}
		if outcome, seen := groupsAreDeclared(t.Context(), b); (outcome == Warning) != (c.want != "") ||
			!strings.Contains(seen, c.want) {
			t.Errorf("%s: %s, %s; want %q", name, outcome, seen, c.want)
		}
	}
}

func TestEachGroupNeedsOneLeader(t *testing.T) {
	for leaders, want := range map[[2]string]string{
		{"n1", "n2"}: "", {"n1", ""}: "in group b: no node reports", {"n1 n3", "n2"}: "in group a: n1 and n3 both report",
	} {
		b := &bench{Cluster: new(sharded)}
		b.Status = func(_ context.Context, node string) (histories.Status, error) {
			groups := []histories.GroupStatus{{Group: "a"}, {Group: "b"}}
			for i := range groups {
				if strings.Contains(leaders[i], node) {
					groups[i].Role = "leader"
				}
			}
			return histories.Status{Groups: &groups}, nil
		}
		if found, err := b.leaders(t.Context()); want == "" && len(found) != 2 ||
			want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: %v, %v", leaders, found, err)
		}
	}
}
