package command

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/proctest"
	"github.com/capsize-raft/capsize/internal/systems/web"
)

// describeGroups returns the groups of a status on one line.
func describeGroups(status histories.Status) string {
	var each []string
	for _, g := range status.EachGroup() {
		each = append(each, strings.TrimSpace(fmt.Sprintf("%s %s %d %s", g.Group, g.Role, g.Term, strings.Join(g.Members, ","))))
	}
	return strings.Join(each, "; ")
}

const leadsByRole = `leader: '{{eq .Answer.role "L"}}', term: t`

var groupAnswers = []struct{ keys, answer, want string }{
	{
		"each: shards, group: id, incarnation: born, members: voters, " + leadsByRole,
		`{"shards":[{"id":7,"born":12345678901,"role":"L","t":3,"voters":["n2-peer:1","n1"]},{"id":"b","born":"","t":4}]}`,
		"7#12345678901 leader 3 n1,n2; b follower 4",
	},
	{
		"each: body, members: voters, " + leadsByRole, `{"10":{"role":"F","t":2,"voters":"n1, elsewhere"},"9":{"role":"L","t":5}}`,
		"9 leader 5; 10 follower 2 elsewhere,n1",
	},
	{
		`match: 'range (\w+): \w+ at (\d+)', group: $1, term: $2, leader: '{{match "Leader" .Answer}}'`,
		"range a: Leader at 6\nrange b: Follower at 2\n", "a leader 6; b follower 2",
	},
	{"each: shards, group: id, " + leadsByRole, `{"shards":null}`, ""},
	{"each: shards, group: id, " + leadsByRole, `{"ranges":[]}`, "error: groups at shards: no such value"},
	{"each: shards, group: id, " + leadsByRole, `{"shards":3}`, "error: want a JSON array or object"},
	{"each: shards, group: id, " + leadsByRole, `{"shards":[{"name":1}]}`, "error: group at id: no such value"},
	{"each: shards, " + leadsByRole, `{"shards":[{"id":1}]}`, "error: a group has no name"},
}

func withStatus(keys string) string { return smallest + "status: {command: [ctl], " + keys + "}\n" }

func TestAStatusIsDividedIntoGroups(t *testing.T) {
	for _, c := range groupAnswers {
		s := &System{spec: loaded(t, withStatus(c.keys))}
		command := s.Capabilities().StatusCommand
		command.Line(pair{}, "n1")
		status, err := command.Parse("n1", c.answer)
		if want, fails := strings.CutPrefix(c.want, "error: "); fails {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v, want %s", c.answer, err, want)
			}
		} else if got := describeGroups(status); err != nil || got != want || status.Groups == nil {
			t.Errorf("%s: %q, %v; want %q", c.answer, got, err, want)
		}
	}
}

func FuzzStatusOfGroups(f *testing.F) {
	var files []*Status
	for i, c := range groupAnswers {
		spec, err := Parse("system.yaml", []byte(withStatus(c.keys)), ".")
		if err != nil {
			f.Fatal(err)
		}
		files = append(files, spec.Status)
		f.Add(uint(i), []byte(c.answer))
	}
	f.Fuzz(func(t *testing.T, file uint, answer []byte) {
		status, _ := files[file%uint(len(files))].readAll([]httpAnswer{{data: answer}}, "n1", strings.TrimSpace)
		if slices.ContainsFunc(status.EachGroup(), func(g histories.GroupStatus) bool { return g.Group == "" }) {
			t.Errorf("a group without a name: %s", describeGroups(status))
		}
	})
}

// twoPorts is a cluster whose node has a server for each port.
type twoPorts struct {
	pair
	servers map[string]*httptest.Server
}

func (c twoPorts) Dial(_, _, port string) string { return c.servers[port].Listener.Addr().String() }

func TestEachGroupCanHaveItsOwnServer(t *testing.T) {
	spec := loaded(t, `
name: mine
ports: {client: {number: 1}, second: {number: 2}}
start: [node]
group-names: [low, high]
group-by: '{{if lt .Key "m"}}low{{else}}high{{end}}'
client:
  port: '{{if eq .Group "low"}}client{{else}}second{{end}}'
  get: {method: GET, path: "/{{.Group}}/{{.Key}}", answers: [{status: 200, means: ok, value: t}]}
  put: {method: PUT, path: /, answers: [{status: 200, means: ok}]}
status: {method: GET, path: "/{{.Group}}/status", per-group: true, `+leadsByRole+`}
state: {method: GET, path: "/{{.Group}}/state", per-group: true, at: t, parts: {role: role}}
`)
	c := twoPorts{servers: make(map[string]*httptest.Server)}
	for port, serves := range map[string][2]string{
		"client": {"/low/", `{"role":"L","t":1}`}, "second": {"/high/", `{"role":"F","t":2}`},
	} {
		mux := http.NewServeMux()
		mux.HandleFunc(serves[0], func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, serves[1]) })
		c.servers[port] = httptest.NewServer(mux)
		defer c.servers[port].Close()
	}
	s := &System{spec: spec, web: web.New()}
	kv, _ := s.Open(c, "n1")
	for key, want := range map[string]int64{"apple": 1, "pear": 2} {
		if got, err := kv.Get(t.Context(), key); err != nil || !got.Value.Equal(histories.Int(want)) {
			t.Errorf("%s: %v, %v", key, got.Value, err)
		}
	}
	if state, err := s.state(t.Context(), c, "n1"); err != nil || state.Groups["high"].At != 2 ||
		state.Groups["low"].Parts["role"] != "L" {
		t.Errorf("%+v, %v", state, err)
	}
	for _, step := range [][2]string{{"low leader 1; high follower 2", "client"}, {"high follower 2", "second"}} {
		proctest.Eventually(t, "the status is "+step[0], func() bool {
			status, err := s.status(t.Context(), c, "n1")
			return err == nil && describeGroups(status) == step[0]
		})
		c.servers[step[1]].Close()
	}
	if status, err := s.status(t.Context(), c, "n1"); err == nil {
		t.Errorf("no group answers, but the node is up: %+v", status)
	}
}

func TestTheFileSaysWhichGroupHoldsAKey(t *testing.T) {
	for keys, want := range map[string]string{
		"groups: 5\ngroup-by: hash":                            "2", // the CRC-32 of the key is 0xCBF43926
		"groups: 5\ngroup-by: '{{mod (crc32 .Key) .Groups}}'":  "2",
		"groups: 7\ngroup-by: '{{mod (fnv32a .Key) .Groups}}'": fmt.Sprint(0xBB86B11C % 7),
		"group-names: [a, b, c, d, e]\ngroup-by: hash":         "c",
	} {
		if got := loaded(t, smallest+keys).Layout().Of("123456789"); got != want {
			t.Errorf("%s: %q, want %q", keys, got, want)
		}
	}
	if layout := loaded(t, smallest+"groups: 2").Layout(); layout.Names != nil || layout.Of != nil {
		t.Errorf("a file with only the number of groups: %+v", layout)
	}
}

func TestTheNumberOfGroupsIsChosenAndSaved(t *testing.T) {
	spec := loaded(t, strings.Replace(smallest, "--id={{.Index}}", "--groups={{.Groups}}", 1)+
		"max-groups: 8\ngroup-by: hash")
	if layout := spec.Layout(); layout.Max != 8 || layout.Names != nil {
		t.Errorf("one group: %+v", layout)
	}
	saved := filepath.Join(t.TempDir(), "saved.yaml")
	if err := spec.SetGroups(3); err != nil || spec.Save(saved) != nil {
		t.Fatal(err)
	}
	spec, err := Load(saved)
	if err != nil {
		t.Fatal(err)
	}
	argv, keys := (&System{spec: spec}).Process(pair{}, "n1").Argv, spec.Layout().Keys()
	if argv[1] != "--groups=3" || !slices.Equal(slices.Sorted(maps.Keys(keys)), []string{"0", "1", "2"}) {
		t.Errorf("%q, %v", argv, keys)
	}
}

func TestMistakesAboutGroupsAreNamed(t *testing.T) {
	inClient := func(keys string) string { return strings.Replace(smallest, "client:\n", "client:\n  "+keys+"\n", 1) }
	for text, want := range map[string]string{
		smallest + "groups: 3\ngroup-names: [a, b]":                "a name for each of 3 groups",
		smallest + "group-names: [a, a]":                           `"a": want different names`,
		smallest + "group-names: [a, 'b#1']":                       `"b#1": want different names`,
		smallest + "groups: 3\nmax-groups: 2":                      "want at most max-groups",
		smallest + "groups: 2\ngroup-by: hsah":                     `"hsah" for the key k0: want hash`,
		smallest + "groups: 2\ngroup-by: '{{.Name}}'":              "unknown name .Name; there are .Groups, .Key",
		smallest + "groups: 2\ngroup-by: '{{mod (crc32 .Key) 3}}'": `"2" for the key`,
		strings.Replace(smallest, "/kv/", "/{{.Group}}/", 1):       "the client's requests use .Group",
		inClient("port: peer"):                                     "want the name of a port without peer",
		withStatus("per-group: true"):                              "a command must print all groups",
		withStatus("group: id"):                                    "status.group: want either each",
		withStatus("members: voters"):                              "status.members: want per-group",
		smallest + "state: {program: true}":                        "want client.program too",
	} {
		if _, err := load(t, text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
	loaded(t, strings.Replace(smallest, "/kv/", "/acme.GroupService/", 1))
}

func TestAProgramIsToldTheGroupAndReportsGroups(t *testing.T) {
	spec := loaded(t, `
name: mine
ports: {client: {number: 1}}
start: [node]
group-names: [a, b, c, d, e]
group-by: hash
status: {program: true}
state: {program: true}
client:
  program:
  - sh
  - -c
  - |
    echo ready
    while read -r line; do case $line in
    *'"group":"c"'*) echo '{"id":1,"type":"ok","value":3}' ;;
    *'"f":"status"'*) echo '{"id":2,"type":"ok","groups":[{"group":"a","role":"leader","term":2,"members":["n2","n1"]},{"group":7,"incarnation":2}]}' ;;
    *'"f":"state"'*) echo '{"id":1,"type":"ok","groups":[{"group":"a","at":9,"parts":{"content":"x"} } ]}' ;;
    *) echo '{"id":1,"type":"fail"}' ;;
    esac; done
`)
	s := &System{spec: spec}
	client := s.newProgram(pair{client: "here:1"}, "n1")
	defer func() { _ = client.Close() }()
	if got, err := client.Get(t.Context(), "123456789"); err != nil || !got.Value.Equal(histories.Int(3)) {
		t.Errorf("%v, %v", got.Value, err)
	}
	if status, err := client.status(t.Context()); describeGroups(status) != "a leader 2 n1,n2; 7#2 follower 0" {
		t.Errorf("%s, %v", describeGroups(status), err)
	}
	if state, err := s.state(t.Context(), pair{}, "n1"); state.Groups["a"].At != 9 || state.Groups["a"].Parts["content"] != "x" {
		t.Errorf("%+v, %v", state, err)
	}
}
