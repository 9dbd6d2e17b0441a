package command

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/systems"
)

const changingGroups = `
name: mine
ports: {client: {number: 1}}
start: [node]
groups: 2
group-by: hash
client:
  get: {method: GET, path: "/{{.Group}}/{{.Key}}", answers: [{status: 200, means: ok, value: t}]}
  put: {method: PUT, path: /, answers: [{status: 200, means: ok}]}
status: {method: GET, path: /, each: body, ` + leadsByRole + `}
members:
  list: {method: GET, path: /all, each: "{{.Group}}", node: node, id: id, learner: "{{.Answer.learns}}"}
  add: {method: POST, path: "/{{.Group}}/add/{{.Node}}"}
  add-learner: {method: POST, path: "/{{.Group}}/learner/{{.Node}}"}
  promote: {method: POST, path: "/{{.Group}}/promote/{{.ID}}"}
  remove: {method: POST, path: "/{{.Group}}/remove/{{.ID}}"}
transfer: {method: POST, path: "/{{.Group}}/lead/{{.Node}}"}
recreate:
  create: {method: POST, path: "/create/{{.Group}}"}
  delete: {method: POST, path: "/delete/{{.Group}}"}
`

func TestTheCallsAboutAGroupNameItAndItsOwnMembers(t *testing.T) {
	var paths []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		paths = append(paths, r.URL.Path)
		_, _ = io.WriteString(w, `{"0":[{"node":"n2","id":5,"learns":false}],"1":[{"node":"n2","id":7,"learns":true}]}`)
	}))
	defer server.Close()
	c := twoPorts{servers: map[string]*httptest.Server{"client": server}}
	s, err := newSystem(loaded(t, changingGroups))
	if err != nil || s.Capabilities().Membership != nil {
		t.Fatalf("the file must change only groups: %v", err)
	}
	can := s.Capabilities().GroupChanges
	list, err := can.Members(t.Context(), c, "1", "n1")
	if err != nil {
		t.Fatal(err)
	}
	_, err = can.Members(t.Context(), c, "0", "n1")
	absent := systems.GroupRequest{Group: "1", Leader: "n1", Node: "n2"}
	learner := absent
	learner.Listed = list[0]
	scratch := systems.GroupRequest{Group: s.spec.Layout().Of(systems.ScratchPrefix + "1"), Node: "n1"}
	ctx := t.Context()
	err = errors.Join(err, can.Add(ctx, c, absent), can.Add(ctx, c, learner), can.Remove(ctx, c, learner),
		can.Transfer(ctx, c, learner), can.Delete(ctx, c, scratch), can.Create(ctx, c, scratch))
	const want = "/all /all /1/learner/n2 /1/promote/7 /1/remove/7 /1/lead/n2 /delete/scratch /create/scratch"
	if got := strings.Join(paths, " "); err != nil || got != want {
		t.Errorf("got %s, %v", got, err)
	}
}

func TestAFileWhoseGroupsCouldBeConfusedIsRejected(t *testing.T) {
	for _, c := range []struct{ old, replacement, want string }{
		{"/{{.Group}}/lead", "/lead", "transfer: want .Group"},
		{`each: "{{.Group}}"`, "each: all", "members.list: want .Group"},
		{"each: body, ", "", "status: want per-group"},
		{"members:\n", "members:\n  start-first: true\n", "do not apply to one of several groups"},
		{"recreate:\n", "recreate:\n  group: '1'\n", "that no other group has"},
		{"/{{.Group}}/{{.Key}}", "/{{.Key}}", "must reach the new group"},
		{"groups: 2\n", "groups: 2\nleader-line: 'leads in (\\d+)'\n", "want (?P<incarnation>"},
	} {
		_, err := Parse("system.yaml", []byte(strings.Replace(changingGroups, c.old, c.replacement, 1)), ".")
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got %v, want %q", err, c.want)
		}
	}
}
