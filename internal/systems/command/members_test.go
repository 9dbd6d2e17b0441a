package command

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	memberfaults "github.com/capsize-raft/capsize/internal/nemesis/membership"
	"github.com/capsize-raft/capsize/systems"
)

const (
	withLeader = smallest + `
status: {method: GET, path: /status, leader: '{{eq .Node "n1"}}'}
`
	joinVariable  = "JOIN={{if .Joins}}{{.Through.Node}} {{.ID}} {{.Incarnation}} {{len .Members}}{{end}}"
	listOfMembers = "list: {method: GET, path: /members, each: body, node: name}"
	withMembers   = withLeader + `
members:
  ` + listOfMembers + `
  remove: {method: DELETE, path: '/members/{{.ID}}'}
`
)

// membersServer serves a map from IDs to nodes, which its requests change.
func membersServer(t *testing.T, text string) (systems.Capabilities, clusters.Cluster) {
	var mu sync.Mutex
	listed := map[string]map[string]string{"a": {"name": "n1"}, "b": {"name": "n2"}}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /status", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("GET /members", func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(listed) })
	mux.HandleFunc("DELETE /members/{id}", func(_ http.ResponseWriter, r *http.Request) { delete(listed, r.PathValue("id")) })
	mux.HandleFunc("PUT /members/{id}/{node}", func(_ http.ResponseWriter, r *http.Request) {
		listed[r.PathValue("id")] = map[string]string{"name": r.PathValue("node")}
	})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		mux.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	system, err := New(t.Context(), loaded(t, strings.Replace(text, "NODE={{.Node}}", joinVariable, 1)))
	if err != nil {
		t.Fatal(err)
	}
	return systems.CapabilitiesOf(system), pair{client: strings.TrimPrefix(server.URL, "http://")}
}

func TestANodeThatIsAddedAgainIsAnotherMember(t *testing.T) {
	for id, want := range map[string]string{"b": "JOIN=n1 b 1 2", "{{.Node}}-{{.Incarnation}}": "JOIN=n1 n2-1 1 2"} {
		can, cluster := membersServer(t, withMembers+"  add: {method: PUT, path: '/members/"+id+"/{{.Node}}'}\n")
		list := func() []systems.Member {
			listed, err := can.Membership.Members(t.Context(), cluster, "n1")
			if err != nil {
				t.Fatal(err)
			}
			return listed
		}
		before := list()
		for i, op := range []systems.MemberOp{systems.RemoveMember, systems.AddVoter} {
			if err := can.Membership.Change(t.Context(), cluster, systems.MemberChange{Op: op, Node: "n2"}); err != nil {
				t.Fatal(err)
			}
			if now := list(); len(now) != i+1 {
				t.Fatalf("after %s: %v", op, now)
			}
		}
		if after := list(); after[0] != before[0] || after[1].ID == before[1].ID || !after[1].Voter {
			t.Errorf("with the ID %s: first %v, then %v", id, before, after)
		}
		if env := can.Membership.Joining(cluster, "n2", "n1").Env; !slices.Equal(env, []string{want}) {
			t.Errorf("it joins with %q, want %q", env, want)
		}
	}
}

func TestANodeThatMustRunFirstIsAddedAsTheIncarnationThatWasStarted(t *testing.T) {
	const add = "  add: {method: PUT, path: '/members/{{.Incarnation}}/{{.Node}}'}\n  start-first: true\n"
	can, cluster := membersServer(t, withMembers+add)
	if !can.MemberLimits.JoinsByItself {
		t.Error("the node would be started after it was added")
	}
	list := func() []systems.Member {
		listed, err := can.Membership.Members(t.Context(), cluster, "n1")
		if err != nil {
			t.Fatal(err)
		}
		return listed
	}
	if err := can.Membership.Change(t.Context(), cluster, systems.MemberChange{Op: systems.RemoveMember, Node: "n2"}); err != nil {
		t.Fatal(err)
	}
	list()
	if env := can.Membership.Joining(cluster, "n2", "n1").Env; !slices.Equal(env, []string{"JOIN=n1  1 1"}) {
		t.Errorf("it starts with %q", env)
	}
	if err := can.Membership.Change(t.Context(), cluster, systems.MemberChange{Op: systems.AddVoter, Node: "n2"}); err != nil {
		t.Fatal(err)
	}
	// The ID of n1 is "a", so its number is made up.
	if got := memberfaults.Describe(list()); got != "n1, n2 (1)" {
		t.Errorf("the members are %s", got)
	}
}

func TestAReplacementThatHasOnlyRemovedTheMemberIsRequestedAgain(t *testing.T) {
	const replace = "replace: {method: PUT, path: '/members/{{.Node}}-{{.Incarnation}}/{{.Node}}'}"
	can, cluster := membersServer(t, withLeader+"members: {"+listOfMembers+", "+replace+"}\n")
	halfway := systems.MemberChange{Op: systems.RemoveMember, Node: "n2"}
	if err := can.Membership.Change(t.Context(), cluster, halfway); err == nil {
		t.Error("a file without remove has removed a member")
	}
	remover, err := New(t.Context(), loaded(t, withMembers))
	if err != nil {
		t.Fatal(err)
	}
	if err := systems.CapabilitiesOf(remover).Membership.Change(t.Context(), cluster, halfway); err != nil {
		t.Fatal(err)
	}
	add := systems.MemberChange{Op: systems.AddVoter, Node: "n2"}
	if err := can.Membership.Change(t.Context(), cluster, add); err != nil {
		t.Fatal(err)
	}
	if env := can.Membership.Joining(cluster, "n2", "n1").Env; !slices.Equal(env, []string{"JOIN=n1 n2-1 1 2"}) {
		t.Errorf("it joins with %q", env)
	}
}

func TestAFileHasOnlyTheChangesThatItDescribes(t *testing.T) {
	can, _ := membersServer(t, withMembers)
	want := clusters.MemberLimits{NoLearners: true, NoDemotion: true, NoTransfer: true, JoinsByItself: true}
	if can.MemberLimits != want || !can.SingleChanges {
		t.Errorf("with remove: %+v", can.MemberLimits)
	}
	can, _ = membersServer(t, withLeader+"transfer: {command: [ctl, lead]}\n")
	if want := (clusters.MemberLimits{NoRemoval: true, NoLearners: true, NoDemotion: true}); can.MemberLimits != want {
		t.Errorf("with transfer: %+v", can.MemberLimits)
	}
	can, _ = membersServer(t, withLeader+"members: {list: {method: GET, path: /members, each: m}}\n")
	if limits := can.MemberLimits; can.Membership == nil || !limits.NoRemoval || !limits.NoDemotion || !can.SingleChanges {
		t.Errorf("with only a list: %+v", limits)
	}
	if can, _ = membersServer(t, withLeader); can.Membership != nil || can.Maintenance != nil {
		t.Error("a file without the keys has the capabilities")
	}
}

func TestListsOfMembersAreRead(t *testing.T) {
	nodeAt := func(text string) string { return map[string]string{"n1": "n1", "n2": "n2", "h:1": "n1"}[text] }
	for _, c := range []struct{ keys, answer, want string }{
		{"each: m", `{"m": ["n2", "n1"]}`, "n1=n1 n2=n2"},
		{
			"each: m, id: id, node: at, learner: '{{.Answer.l}}'",
			`{"m": [{"id": 18446744073709551557, "at": "h:1"}, {"id": 0, "at": "n2", "l": true}]}`,
			"n1=18446744073709551557 n2=0(learner)",
		},
		{"each: m, id: id, node: 'n{{.Answer.id}}'", `{"m": [{"id": 2}]}`, "n2=2"},
		{`match: '(\w+)@(\S+)', id: $1, node: $2`, "leader x@h:1\nx@h:1 y@n2", "n1=x n2=y"},
		{"each: m", `{"m": ["other"]}`, `the member "other" is no name or address of a node`},
		{"each: m", `{"m": []}`, "the answer has no members"},
		{"each: m, id: ID", `{"m": [{"id": 2}]}`, "id at ID"},
	} {
		spec := loaded(t, withLeader+"members: {remove: {command: [a]}, list: {command: [b], "+c.keys+"}}\n")
		list, err := spec.Members.List.read(httpAnswer{data: []byte(c.answer)}, nodeAt)
		var words []string
		for _, m := range list {
			words = append(words, m.Node+"="+m.id+map[bool]string{false: "(learner)"}[m.Voter])
		}
		if got := strings.Join(words, " "); got != c.want && !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: %s, %v; want %s", c.answer, got, err, c.want)
		}
	}
}

func TestMembersThatCouldNotBeRestoredAreRejected(t *testing.T) {
	const call = "{command: [a]}"
	for keys, want := range map[string]string{
		"members: {remove: CALL}":                                                             "members.list",
		"members: {LIST, add: CALL}":                                                          "members.replace",
		"members: {LIST, demote: CALL}":                                                       "members.promote",
		"members: {LIST, demote: CALL, promote: CALL}":                                        "members.list.learner",
		"members: {LIST, remove: CALL, exits: 'a|'}":                                          "matches every line",
		"members: {LIST, remove: {command: [a], on: all}}":                                    "members.remove.on",
		"members: {LIST, remove: {command: ['{{.Member}}']}}":                                 "unknown name .Member",
		"members: {LIST, remove: CALL}\nreleases: {b: {env: ['{{if .Joins}}{{.X}}{{end}}']}}": "unknown name .X",
		"transfer: CALL\ngroups: 2":                                                           "single Raft group",
		"maintenance: {compact: }":                                                            "with a request or a command",
		"maintenance: {compact: {command: ['{{.Answer}}']}}":                                  "unknown name .Answer",
	} {
		text := withLeader + strings.NewReplacer("CALL", call, "LIST", listOfMembers).Replace(keys) + "\n"
		if _, err := load(t, text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", keys, err)
		}
	}
}

func TestAnActionGetsTheAnswerOfItsFirstCall(t *testing.T) {
	can, cluster := membersServer(t, withMembers+`
maintenance:
  rename: {first: {method: GET, path: /members}, method: PUT, path: '/members/c/{{.Answer.b.name}}'}
  missing: {method: GET, path: /missing}
`)
	if err := can.Maintenance["missing"](t.Context(), cluster, "n1"); err == nil {
		t.Error("an action with the answer 404 has succeeded")
	}
	if err := can.Maintenance["rename"](t.Context(), cluster, "n1"); err != nil {
		t.Fatal(err)
	}
	if list, err := can.Membership.Members(t.Context(), cluster, "n1"); len(list) != 3 || list[2].Node != "n2" {
		t.Error(list, err)
	}
}

func TestAbilitiesWithoutTheirCommandsAreDropped(t *testing.T) {
	spec := loaded(t, withMembers+"transfer: {command: [sh]}\nmaintenance: {a: {command: [sh]}, b: {command: [ctl]}}\n")
	dropped := spec.DropCommands(func(argv []string) bool { return argv[0] == "ctl" })
	if keys := slices.Sorted(maps.Keys(dropped)); !slices.Equal(keys, []string{"maintenance.a.command", "transfer.command"}) {
		t.Error(keys)
	}
	if spec.Members == nil || spec.Transfer != nil || len(spec.Maintenance) != 1 {
		t.Errorf("left: %v, %v, %v", spec.Members, spec.Transfer, spec.Maintenance)
	}
}
