package nats

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
	"github.com/capsize-raft/capsize/internal/systems/web"
	"github.com/capsize-raft/capsize/systems"
)

// three is a cluster of three servers, which does what the operator requests. n2 leads both groups until it is
// asked to step down; then n1 leads.
type three struct {
	*fake
	monitors map[string]string
	servers  []string // with a replica
}

func (c *three) Nodes() []string { return []string{"n1", "n2", "n3"} }
func (c *three) Dial(_, node, port string) string {
	if port == monitorPort {
		return c.monitors[node]
	}
	return c.address
}

func (c *three) page(node string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/jsz" {
			_, _ = fmt.Fprint(w, `{"account_details":[{"stream_detail":[{"name":"KV_capsize","cluster":{"replicas":[`+
				`{"name":"n1","current":true},{"name":"n3","current":false}]}}]}]}`)
			return
		}
		stepDown, servers := stepDownSubject, slices.Clone(c.servers)
		if strings.HasSuffix(r.URL.RawQuery, "$SYS") {
			stepDown = metaStepDownSubject
		}
		leader := "n2"
		for _, request := range c.requests() {
			if strings.HasPrefix(request, stepDown) {
				leader = "n1"
			}
			if gone, removed := strings.CutPrefix(request, removeSubject+` {"peer":"`); removed && c.answers[removeSubject] == `{}` {
				servers = slices.DeleteFunc(servers, func(s string) bool { return s+`"}` == gone })
			}
		}
		state := "FOLLOWER"
		if leader == node {
			state = "LEADER"
		}
		var peers []string
		for _, server := range servers {
			if !strings.HasPrefix(server, node) {
				peers = append(peers, fmt.Sprintf(`"id of %s":{"name":%q}`, server, server))
			}
		}
		group := fmt.Sprintf(`{"id":"id of %s","state":%q,"term":4,"peers":{%s}}`, node, state, strings.Join(peers, ","))
		_, _ = fmt.Fprintf(w, `{"$G":{"S-R3F":%s},"$SYS":{"_meta_":%s}}`, group, group) // the client may have gone
	}
}

func started(t *testing.T, answers map[string]string) (*three, *System) {
	t.Helper()
	c := &three{fake: answering(t, answers), monitors: make(map[string]string), servers: []string{"n1", "n2", "n3"}}
	for _, node := range c.Nodes() {
		monitor := httptest.NewServer(c.page(node))
		t.Cleanup(monitor.Close)
		c.monitors[node] = monitor.Listener.Addr().String()
	}
	return c, &System{web: web.New(), joined: make(map[string]int), joining: make(map[string]bool)}
}

func TestAServerStepsDownBeforeItIsRemovedAndJoinsUnderAnotherName(t *testing.T) {
	c, s := started(t, map[string]string{stepDownSubject: `{}`, metaStepDownSubject: `{}`, removeSubject: `{}`})
	change := func(op systems.MemberOp) {
		t.Helper()
		if err := s.Change(t.Context(), c, systems.MemberChange{Op: op, Node: "n2"}); err != nil {
			t.Fatal(err)
		}
	}
	listed := func(want ...systems.Member) {
		t.Helper()
		if got, err := proctest.Answered(t, func() ([]systems.Member, error) { return s.Members(t.Context(), c, "n1") }); err != nil || !slices.Equal(got, want) {
			t.Errorf("%v, %v; want %v", got, err, want)
		}
	}
	n1, n3 := systems.Member{Node: "n1", ID: 1, Voter: true}, systems.Member{Node: "n3", ID: 3, Voter: true}

	change(systems.RemoveMember)
	want := []string{stepDownSubject + " {}", metaStepDownSubject + " {}", removeSubject + ` {"peer":"n2"}`}
	if got := c.requests(); !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	listed(n1, n3)
	change(systems.AddLearner)
	listed(n1, systems.Member{Node: "n2", ID: 1002}, n3) // it has no replica yet
	if argv := strings.Join(s.Joining(c, "n2", "n1").Argv, " "); !strings.Contains(argv, "--name n2-2 ") {
		t.Error(argv)
	}
	c.servers = append(c.servers, "n2-2")
	listed(n1, systems.Member{Node: "n2", ID: 1002, Voter: true}, n3)
}

func TestAServerWithoutAReplicaIsRemovedOnceJetStreamConfirmsIt(t *testing.T) {
	for _, last := range []string{`{}`, `{"error":{"err_code":10044,"description":"server is not a member of the cluster"}}`} {
		c, s := started(t, map[string]string{removeSubject: last})
		c.once[removeSubject] = `{"error":{"err_code":10202,"description":"another change"}}`
		c.servers, s.joined["n3"], s.joining["n3"] = []string{"n1", "n2"}, 1, true
		if err := s.Change(t.Context(), c, systems.MemberChange{Op: systems.RemoveMember, Node: "n3"}); err != nil {
			t.Error(err)
		}
		if got := c.requests(); len(got) != 2 || got[1] != removeSubject+` {"peer":"n3-2"}` {
			t.Errorf("%q", got)
		}
	}
}

func TestARemovalIsConfirmedOnlyWhenTheBucketHasFollowed(t *testing.T) {
	for answer, follows := range map[string]bool{`{}`: true, `{"success":true}`: false} { // see three.page
		c, s := started(t, map[string]string{removeSubject: answer})
		ctx, unconfirmed := attached.WatchMissing(t.Context())
		if err := s.Change(ctx, c, systems.MemberChange{Op: systems.RemoveMember, Node: "n3"}); err != nil {
			t.Fatal(err)
		}
		if unconfirmed() == follows {
			t.Errorf("the bucket follows: %t, but the removal is unconfirmed: %t", follows, unconfirmed())
		}
	}
}

func TestOnlyAReplicaWithAllMessagesIsToLead(t *testing.T) {
	for to, want := range map[string][]string{"n1": {stepDownSubject + ` {"placement":{"preferred":"n1"}}`}, "n3": nil} {
		c, s := started(t, map[string]string{stepDownSubject: `{}`})
		limit := 10 * time.Second
		if want == nil {
			limit = 300 * time.Millisecond
		}
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		if err := s.Transfer(ctx, c, to); (err == nil) != (want != nil) || !slices.Equal(c.requests(), want) {
			t.Errorf("to %s: %v after %q, want %q", to, err, c.requests(), want)
		}
	}
}

func TestOnlyARefusedRemovalIsDefinite(t *testing.T) {
	for answer, want := range map[string]histories.Type{
		`{}`: histories.OK, `{"error":{"err_code":10202,"description":"another change"}}`: histories.Fail, "": histories.Info,
	} {
		c, s := started(t, map[string]string{removeSubject: answer})
		err := s.remove(t.Context(), c, "n2", "n3")
		if got := histories.Outcome(err); got != want {
			t.Errorf("%q: outcome %v (%v), want %v", answer, got, err, want)
		}
	}
}

func TestANameStandsForOneServer(t *testing.T) {
	nodes := []string{"n1", "n1-b"}
	for server, want := range map[string]systems.Member{
		"n1": {Node: "n1", ID: 1, Voter: true}, "n1-3": {Node: "n1", ID: 2001, Voter: true},
		"n1-b": {Node: "n1-b", ID: 2, Voter: true}, "n1-b-2": {Node: "n1-b", ID: 1002, Voter: true}, "n2": {},
	} {
		if got, known := memberOf(nodes, server); got != want || known != (want.ID != 0) {
			t.Errorf("%s: %v, want %v", server, got, want)
		}
	}
}

// A server that was added as a learner would be accused as soon as JetStream has given it a replica.
func TestAServerIsNeverAddedAsALearner(t *testing.T) {
	if !new(System).Capabilities().MemberLimits.NoLearners {
		t.Error("the system claims to have learners")
	}
}
