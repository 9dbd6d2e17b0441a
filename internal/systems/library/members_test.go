package library

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/internal/systems/web"
	"github.com/capsize-raft/capsize/systems"
)

// fake is a cluster of three nodes, which do what they are asked.
type fake struct {
	clusters.Cluster // nothing else is called
	addresses        map[string]string

	mu       sync.Mutex
	leader   uint64
	members  list
	requests []string
	// later are the members after each further listing, as long as there are some.
	later []list
}

func (*fake) Nodes() []string                 { return []string{"n1", "n2", "n3"} }
func (f *fake) Dial(_, node, _ string) string { return f.addresses[node] }
func (*fake) Host(string) clusters.Host       { return host{} }

type host struct{ clusters.Host }

func (host) Dir() string { return "/run" }

// start returns a cluster that n1 leads, and the system.
func start(t *testing.T) (*fake, *system) {
	t.Helper()
	f := &fake{leader: 1, addresses: make(map[string]string), members: list{At: 17}}
	for i, node := range f.Nodes() {
		id := uint64(i) + 1
		f.members.Members = append(f.members.Members, member{ID: id, Voter: true})
		serve := func(w http.ResponseWriter, r *http.Request) { f.serve(w, r, id) }
		server := httptest.NewServer(http.HandlerFunc(serve))
		t.Cleanup(server.Close)
		f.addresses[node] = server.Listener.Addr().String()
	}
	spec, err := Library{Name: "test", File: []byte(`
name: test
ports: {client: {number: 1}}
start: [node, "-id={{add .Index 1}}"]
`)}.Spec()
	if err != nil {
		t.Fatal(err)
	}
	described, err := command.New(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	return f, &system{System: described, web: web.New(), joined: make(map[string]addition)}
}

// serve answers as store.Handler does.
func (f *fake) serve(w http.ResponseWriter, r *http.Request, id uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch r.Method + r.URL.Path {
	case "GET/status":
		_, _ = fmt.Fprintf(w, `{"leads":%v,"term":2}`, id == f.leader) // the client may have gone
		return
	case "GET/members":
		_ = json.NewEncoder(w).Encode(f.members)
		if len(f.later) > 0 {
			f.members, f.later = f.later[0], f.later[1:]
		}
		return
	}
	data, _ := io.ReadAll(r.Body)
	f.requests = append(f.requests, r.URL.Path+" "+string(data))
	var body struct {
		ID      uint64
		Changes []change
	}
	if err := json.Unmarshal(data, &body); err != nil {
		panic(err)
	}
	if len(f.later) > 0 {
		http.Error(w, `{"error":"timeout","outcome":"indefinite"}`, http.StatusServiceUnavailable)
		return
	}
	if body.ID != 0 {
		f.leader = body.ID
	}
	for _, c := range body.Changes {
		f.members.At++
		f.members.Members = slices.DeleteFunc(f.members.Members, func(m member) bool { return m.ID == c.ID })
		if c.Op == systems.AddLearner {
			f.members.Members = append(f.members.Members, member{ID: c.ID})
		}
	}
	_, _ = fmt.Fprint(w, `{}`)
}

// A node whose data is gone must not be the same member again: it could vote twice in a term.
func TestANodeJoinsAsAMemberThatNeverWas(t *testing.T) {
	cluster, s := start(t)
	for range 2 {
		for _, op := range []systems.MemberOp{systems.RemoveMember, systems.AddLearner} {
			if err := s.Change(t.Context(), cluster, systems.MemberChange{Op: op, Node: "n3"}); err != nil {
				t.Fatal(err)
			}
		}
	}
	want := []string{
		`/members {"at":17,"changes":[{"op":"remove","id":3}]}`,
		`/members {"at":18,"changes":[{"op":"add-learner","id":18003}]}`,
		`/members {"at":19,"changes":[{"op":"remove","id":18003}]}`,
		`/members {"at":20,"changes":[{"op":"add-learner","id":20003}]}`,
	}
	if !slices.Equal(cluster.requests, want) {
		t.Errorf("%q, want %q", cluster.requests, want)
	}
	members, err := proctest.Answered(t, func() ([]systems.Member, error) { return s.Members(t.Context(), cluster, "n1") })
	if err != nil || len(members) != 3 || members[2] != (systems.Member{Node: "n3", ID: 20003}) {
		t.Errorf("%v, %v", members, err)
	}
	if argv := strings.Join(s.Joining(cluster, "n3", "n1").Argv, " "); !strings.HasSuffix(argv, "-id=3 -id=20003 -join=learner") {
		t.Error(argv)
	}
}

// A leader that has just restarted lists the members that it has applied so far.
func TestARemovalDoesNotNameAMemberThatWasReplaced(t *testing.T) {
	cluster, s := start(t)
	first := list{At: cluster.members.At, Members: slices.Clone(cluster.members.Members)}
	for _, op := range []systems.MemberOp{systems.RemoveMember, systems.AddLearner} {
		if err := s.Change(t.Context(), cluster, systems.MemberChange{Op: op, Node: "n3"}); err != nil {
			t.Fatal(err)
		}
	}
	cluster.members, cluster.later = first, []list{cluster.members}
	cluster.requests = nil

	err := s.Change(t.Context(), cluster, systems.MemberChange{Op: systems.RemoveMember, Node: "n3"})
	want := []string{`/members {"at":19,"changes":[{"op":"remove","id":18003}]}`}
	if err != nil || !slices.Equal(cluster.requests, want) {
		t.Errorf("the removal returned %v after the requests %q, want no error after %q", err, cluster.requests, want)
	}
}

func TestAReplacementIsNotRepeatedInItsJointConfiguration(t *testing.T) {
	cluster, s := start(t)
	n1, n2 := member{ID: 1, Voter: true}, member{ID: 2, Voter: true}
	joint := list{At: 18, Members: []member{n1, n2, {ID: 17003, Voter: true, Joint: true}, {ID: 3, Voter: true, Joint: true}}}
	cluster.later = []list{joint, joint, {At: 19, Members: []member{n1, n2, {ID: 17003, Voter: true}}}}
	err := s.Change(t.Context(), cluster,
		systems.MemberChange{Op: systems.RemoveMember, Node: "n3"}, systems.MemberChange{Op: systems.AddVoter, Node: "n3"})
	if err != nil || len(cluster.requests) != 1 {
		t.Errorf("%v after %q", err, cluster.requests)
	}
	if argv := strings.Join(s.Joining(cluster, "n3", "n1").Argv, " "); !strings.HasSuffix(argv, "-id=17003 -join=voter") {
		t.Error(argv)
	}
}

func TestTheLeaderIsAskedToTransferItsLeadership(t *testing.T) {
	cluster, s := start(t)
	err := s.Transfer(t.Context(), cluster, "n2")
	if err != nil || !slices.Equal(cluster.requests, []string{`/leader {"id":2}`}) {
		t.Errorf("%v after %q", err, cluster.requests)
	}
}

func TestOnlyARefusalIsDefinite(t *testing.T) {
	for answer, want := range map[string]histories.Type{
		`{"error":"not the leader","outcome":"definite"}`:    histories.Fail,
		`{"error":"leadership lost","outcome":"indefinite"}`: histories.Info,
		`bad gateway`: histories.Info,
	} {
		if got := histories.Outcome(refusal("503 Service Unavailable", []byte(answer))); got != want {
			t.Errorf("%s: outcome %v, want %v", answer, got, want)
		}
	}
}
