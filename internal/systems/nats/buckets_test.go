package nats

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/internal/systems/web"
	"github.com/capsize-raft/capsize/systems"
)

func TestAKeyIsWrittenToTheBucketOfItsGroup(t *testing.T) {
	const key = "123456789"
	groups := Groups(5)
	if groups.Of(key) != "2" || groups.Names[5] != "meta" || len(groups.Keys()) != 5 {
		t.Errorf("%s is in %s of %q", key, groups.Of(key), groups.Names)
	}
	f := answering(t, map[string]string{makeSubject + "-2": `{}`, "$KV.capsize-2." + key: written})
	c := (&System{buckets: 5}).open(f, "n1")
	defer func() { _ = c.Close() }()
	if _, err := c.Put(t.Context(), key, 1); err != nil {
		t.Error(err)
	}
}

// n3 has a replica of only one of two buckets.
func TestANodeReportsEachBucketAndTheMetaGroup(t *testing.T) {
	pages := map[string]string{
		"/raftz": `{"$G":{"S-R3F-aa":{"id":"x","state":"LEADER","term":3,"peers":{"y":{"name":"n2"},"z":{"name":"n3"}}},` +
			`"S-R3F-bb":{"id":"x","state":"FOLLOWER","term":5,"peers":{"y":{"name":"n2"}}}},` +
			`"$SYS":{"_meta_":{"id":"x","state":"LEADER","term":7,"peers":{"unknown":{}}}}}`,
		"/jsz": `{"account_details":[{"stream_detail":[{"name":"KV_capsize-1","stream_raft_group":"S-R3F-aa",` +
			`"state":{"last_seq":9}},{"name":"KV_capsize-0","stream_raft_group":"S-R3F-bb"}]}]}`,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, pages[r.URL.Path])
	}))
	defer server.Close()
	s := &System{web: web.New(), buckets: 2, joining: make(map[string]bool)}
	c := &three{monitors: map[string]string{"n1": server.Listener.Addr().String()}}
	status, err := proctest.Answered(t, func() (histories.Status, error) { return s.Status(t.Context(), c, "n1") })
	var got []string
	for _, g := range status.EachGroup() {
		got = append(got, g.Group+" "+g.Role+histories.InTerm(" %d ", g.Term)+strings.Join(g.Members, ","))
	}
	if want := []string{"0#bb follower 5 n1,n2", "1#aa leader 3 n1,n2,n3", "meta leader 7 "}; !slices.Equal(got, want) {
		t.Errorf("%q, %v; want %q", got, err, want)
	}
	if state, err := s.State(t.Context(), c, "n1"); len(state.Groups) != 2 || state.Groups["1#aa"].At != 9 {
		t.Errorf("%+v, %v", state, err)
	}
	pages["/raftz"] = strings.Replace(pages["/raftz"], `"term":3`, `"term":3,"paused":true`, 1)
	state, err := s.State(t.Context(), c, "n1")
	if catching, other := state.Groups["1#aa"], state.Groups["0#bb"]; catching.Parts != nil || other.Parts == nil {
		t.Errorf("while one replica catches up: %+v, %v", state, err)
	}
	started := pages["/jsz"]
	pages["/jsz"] = strings.Replace(started, "S-R3F-bb", "", 1)
	if state, err := s.State(t.Context(), c, "n1"); err == nil {
		t.Errorf("before a replica has joined its Raft group: %+v", state)
	}
	pages["/jsz"] = started
	for joining, want := range map[bool]systems.Member{
		true: {Node: "n3", ID: 3}, false: {Node: "n3", ID: 3, Voter: true, Joint: true},
	} {
		s.joining["n3"] = joining
		list, err := proctest.Answered(t, func() ([]systems.Member, error) { return s.Members(t.Context(), c, "n1") })
		if err != nil || len(list) != 3 || list[1].Joint || list[2] != want {
			t.Errorf("%+v, %v; want %+v", list, err, want)
		}
	}
}
