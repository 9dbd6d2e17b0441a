package etcd

import (
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/systems"
)

var (
	_ systems.Membership = (*System)(nil)
)

func TestMembersAreIdentifiedByTheirAddress(t *testing.T) {
	answers := make(map[string]string)
	cluster, received := answering(t, http.StatusOK, answers)
	s := &System{web: open(t, cluster).web, members: make(map[uint64]string), leaving: make(map[string]bool), binary: "etcd"}
	answers["/v3/maintenance/status"] = `{"header":{"member_id":"77","raft_term":"3"},"leader":"77","raftTerm":"3"}`
	answers["/v3/cluster/member/list"] = `{"members":[{"ID":"77","peerURLs":["http://` + cluster.address + `"],"isLearner":true}]}`
	answers["/v3/cluster/member/promote"] = `{}`
	list, err := proctest.Answered(t, func() ([]systems.Member, error) { return s.Members(t.Context(), cluster, "n1") })
	if err != nil || len(list) != 1 || list[0] != (systems.Member{Node: "n1", ID: 77}) {
		t.Errorf("%+v, %v", list, err)
	}
	if err := s.Change(t.Context(), cluster, systems.MemberChange{Op: systems.PromoteMember, Node: "n1"}); err != nil || received["/v3/cluster/member/promote"] != `{"ID":"77"}` {
		t.Errorf("promoted by %s: %v", received["/v3/cluster/member/promote"], err)
	}
	argv := strings.Join(s.Joining(cluster, "n1", "n1").Argv, " ")
	if !strings.Contains(argv, "--initial-cluster n1=http://"+cluster.address+" --initial-cluster-state existing") {
		t.Error(argv)
	}
}

func TestUnsupportedChangesAreRejected(t *testing.T) {
	for _, changes := range [][]systems.MemberChange{
		{{Op: systems.DemoteMember, Node: "n1"}},
		{{Op: systems.RemoveMember, Node: "n1"}, {Op: systems.AddVoter, Node: "n1"}},
	} {
		if err := new(System).Change(t.Context(), &one{}, changes...); histories.Outcome(err) != histories.Fail {
			t.Errorf("%v: %v", changes, err)
		}
	}
}

// An indeterminate change can take effect later, so a node joins the current members.
func TestANodeJoinsTheCurrentMembers(t *testing.T) {
	answers := make(map[string]string)
	cluster, _ := answering(t, http.StatusOK, answers)
	s := &System{web: open(t, cluster).web, binary: "etcd"}
	for _, list := range []string{`{"ID":"1","name":"n1"},{"ID":"2","name":"n2"},{"ID":"3","name":"n3"}`, `{"ID":"1","name":"n1"},{"ID":"3","name":"n3"}`} {
		answers["/v3/cluster/member/list"] = `{"members":[` + list + `]}`
		if _, err := proctest.Answered(t, func() ([]systems.Member, error) { return s.Members(t.Context(), cluster, "n1") }); err != nil {
			t.Fatal(err)
		}
		argv := strings.Join(s.Joining(cluster, "n3", "n1").Argv, " ")
		if got, want := strings.Contains(argv, "n2=http://"), strings.Contains(list, "n2"); got != want {
			t.Errorf("the members are %s, and the command line is %s", list, argv)
		}
	}
}

// several is a cluster whose nodes have different addresses.
type several struct {
	clusters.Cluster // nothing else is called
	addresses        map[string]string
}

func (s *several) Nodes() []string               { return slices.Sorted(maps.Keys(s.addresses)) }
func (s *several) Dial(_, node, _ string) string { return s.addresses[node] }
func (s *several) Listen(node, _ string) string  { return s.addresses[node] }

// etcd panics at a status request to a member that is being removed, so the other nodes are asked.
func TestTheLeaderIsFoundWhileItIsRemoved(t *testing.T) {
	status := func(id string) map[string]string {
		return map[string]string{
			"/v3/maintenance/status":  `{"header":{"member_id":"` + id + `"},"leader":"77","raftTerm":"3"}`,
			"/v3/cluster/member/list": `{"members":[{"ID":"77","name":"n1"},{"ID":"78","name":"n2"}]}`,
		}
	}
	first, received := answering(t, http.StatusOK, status("77"))
	second, _ := answering(t, http.StatusOK, status("78"))
	c := &several{addresses: map[string]string{"n1": first.address, "n2": second.address}}
	s := &System{web: open(t, first).web, members: make(map[uint64]string), leaving: make(map[string]bool)}
	for _, leaving := range []bool{true, false} {
		s.setLeaving("n1", leaving)
		err := s.Transfer(t.Context(), c, "n1") // returns when n1 leads
		if _, wasRequested := received["/v3/maintenance/status"]; err != nil || wasRequested == leaving {
			t.Errorf("leaving %v: asked %v: %v", leaving, wasRequested, err)
		}
	}
}
