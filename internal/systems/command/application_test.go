package command

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

func clientOf(t *testing.T, system systems.System, cluster pair) systems.KV {
	t.Helper()
	client, err := system.Open(cluster, "n1")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func TestARequestOfAnApplicationGetsWhatWasKeptForItsKey(t *testing.T) {
	s := newScriptedServer(t, withoutClient+`client:
  changes:
    close: {command: [close, '{{.Kept "id"}}']}
    open: {method: POST, path: '/open/{{.Key}}', body: '{{.Value}}', keep: {id: id}}
  reads:
    show: {method: GET, path: '/show/{{.Key}}'}
`, map[string]string{"/open/k1": `201 {"id": "a7"}`, "/open/k2": "409 full", "/show/k2": "404 none"})
	client := clientOf(t, s, s.cluster).(declared.Client)
	if _, err := client.Send(t.Context(), "open", "k1", 5); err != nil {
		t.Fatal(err)
	}
	if _, err := client.Send(t.Context(), "open", "k2", 6); !errors.As(err, new(*histories.Refusal)) {
		t.Errorf("409: %v", err)
	}
	if _, err := client.Send(t.Context(), "close", "k2", 7); !errors.Is(err, declared.ErrNotKept) {
		t.Errorf("without an ID: %v", err)
	}
	if answer, err := client.Send(t.Context(), "show", "k2", 0); err != nil || answer.Found {
		t.Errorf("404: %+v, %v", answer, err)
	}
	_, err := client.Send(t.Context(), "close", "k1", 8)
	if want := []string{"/open/k1 5", "/open/k2 6", "/show/k2", "n1 close a7"}; err != nil || !slices.Equal(s.got, want) {
		t.Errorf("%q, %v", s.got, err)
	}
}

func TestAProgramAnswersTheRequestsOfAnApplicationWithAnyJSON(t *testing.T) {
	system, err := New(t.Context(), loaded(t, withoutClient+`client:
  program: [sh, -c, 'echo ready; for id in 1 2; do read -r r; echo "{\"id\":$id,\"type\":\"ok\",\"value\":$r}"; done']
  changes: {open: {program: true, keep: {ticket: value}}}
  reads: {status: {program: true}}
`))
	if err != nil {
		t.Fatal(err)
	}
	client := clientOf(t, system, pair{}).(declared.Client)
	if _, err := client.Send(t.Context(), "open", "k1", 5); err != nil {
		t.Fatal(err)
	}
	answer, err := client.Send(t.Context(), "status", "k1", 0)
	const want = `{"id":2,"workload":"application","f":"status","key":"k1","value":null,"args":{"ticket":"5"}}`
	if err != nil || string(answer.Data) != want {
		t.Errorf("%s, %v", answer.Data, err)
	}
}

func TestTheOwnerOfAPlainLockReleasesItWithItsToken(t *testing.T) {
	s := newScriptedServer(t, withoutClient+`client:
  lock: {fencing: true}
  operations:
    plain-lock:
      acquire: {method: PUT, path: '/{{.Key}}', answers: [{status: 200, means: ok, value: token}]}
      release: {method: PUT, path: /release, body: '{{.Value}} {{.Token}}', answers: [{status: 200, means: ok}]}
`, map[string]string{"/a": `200 {"token": "17"}`, "/b": `200 {"token": 17011662350295502848}`})
	perform := func(f, lock string) (histories.Reply, error) {
		client := clientOf(t, s, s.cluster).(workloads.ByName)
		return client.PerformByName(t.Context(), declared.PlainLock, f, lock, histories.Int(3))
	}
	if reply, err := perform(declared.Acquire, "a"); err != nil || reply.Revision != 17 {
		t.Errorf("%+v, %v", reply, err)
	}
	if _, err := perform(declared.Release, "a"); err != nil || s.got[1] != "/release 3 17" {
		t.Errorf("%q, %v", s.got, err)
	}
	if _, err := perform(declared.Acquire, "b"); err == nil || !strings.Contains(err.Error(), "virtual-date") {
		t.Errorf("a token beyond 63 bits: %v", err)
	}
}

func TestReleaseAndRenewGetWhatTheirAcquireHasKept(t *testing.T) {
	const file = withoutClient + `client:
  lock: {lease: 2s}
  operations:
    plain-lock:
      acquire:
        before: [{method: PUT, path: '/session/{{.Value}}', keep: {session: id}}]
        method: PUT
        path: /lock
        keep: {grant: body}
        answers: &ok [{status: 200, means: ok}]
      renew: {method: PUT, path: '/renew/{{.Kept "session"}}', answers: *ok}
      release: {method: PUT, path: '/release/{{.Kept "session"}}/{{.Kept "grant"}}', answers: *ok}
`
	s := newScriptedServer(t, file, map[string]string{"/session/1": `200 {"id": "a"}`, "/session/2": `200 {"id": "b"}`, "/lock": "200 granted"})
	for _, f := range []string{declared.Acquire, declared.Renew, declared.Release} {
		for owner := range int64(2) {
			client := clientOf(t, s, s.cluster).(workloads.ByName)
			if _, err := client.PerformByName(t.Context(), declared.PlainLock, f, "x", histories.Int(owner+1)); err != nil {
				t.Fatal(err)
			}
		}
	}
	if want := []string{"/renew/a", "/renew/b", "/release/a/granted", "/release/b/granted"}; !slices.Equal(s.got[4:], want) {
		t.Errorf("%q", s.got)
	}
	spec, _ := Parse("system.yaml", []byte(file), ".")
	saved, _ := spec.marshal()
	if _, err := Parse("copy.yaml", saved, "."); err != nil {
		t.Errorf("the copy of the file: %v", err)
	}
}

func TestARequestOfAnApplicationGetsItsGroupAndSaysWhichMeaningsAreAssumed(t *testing.T) {
	s := newScriptedServer(t, withoutClient+`group-names: [a, b]
group-by: '{{if eq .Key "a1"}}a{{else}}b{{end}}'
client:
  changes: {add: {method: PUT, path: '/{{.Group}}', answers: [{status: 201, means: ok}]}}
`, map[string]string{"/a": "201 new", "/b": "200 fine"})
	for key, want := range map[string]bool{"a1": false, "b1": true} {
		answer, err := clientOf(t, s, s.cluster).(declared.Client).Send(t.Context(), "add", key, 1)
		if err != nil || answer.IsAssumed != want {
			t.Errorf("%s: %+v, %v", key, answer, err)
		}
	}
}

func TestMistakesInTheRequestsOfAnApplicationAndInLocksAreNamed(t *testing.T) {
	for client, want := range map[string]string{
		"{reads: {a: {command: [x]}}}": "want client.changes too",
		"{changes: {a: }}":             "client.changes.a: want",
		"{changes: {a: {command: [x]}}, reads: {a: {command: [x]}}}":              "the same name",
		`{changes: {a: {command: ['{{.Kept "b"}}'], keep: {b: b}}}}`:              `no request that can precede it keeps "b"`,
		"{changes: {a: {command: ['{{.Name}}']}}}":                                "client.changes.a.command",
		"{changes: {a: {command: [x], ignore: [b]}}}":                             "only a read has ignore",
		"{changes: {a: {command: [x], fresh: true}}}":                             "only a read has this key",
		"{changes: {a: {command: [x], shown-by: b}}}":                             `unknown read "b"`,
		"{changes: {a: {command: [x], shown-by: b}}, reads: {b: {command: [x]}}}": "must send .Value",
		"{changes: {a: {command: [x], retention: {count: 1}}}}":                   "must send .Value",
		"{changes: {a: {command: ['{{.Value}}'], retention: {}}}}":                "want a positive count",
		"{changes: {a: {command: ['{{.Value}}'], retention: {time: 2}}}}":         "a duration with a unit",
		"{program: [a], lock: {lease: 2s}}":                                       "want the workload plain-lock or lock",
		"{program: [a], workloads: [lock], lock: {lease: 2}}":                     "a duration with a unit",
		"{program: [a], workloads: [lock], lock: {renews: true}}":                 "the length of the lease",
		"{program: [a]}\nvirtual-date: 1999-12-31":                                "the years 2000 to 2099",
	} {
		if _, err := load(t, withoutClient+"client: "+client); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", client, err)
		}
	}
}

func TestAProgramMayReturnANumberAsTextInEveryWorkload(t *testing.T) {
	for text, want := range map[string]string{
		`"3"`: "3", `["3",4]`: "[3,4]", `[["r","x","3"]]`: `[["r","x",3]]`, `"03"`: `"03"`,
	} {
		value, err := answerValue(request{Workload: lockWorkload, F: "read"}, []byte(text))
		if err != nil || value.String() != want {
			t.Errorf("%s: %s, %v", text, value, err)
		}
	}
}

func TestALockWhoseProgramFailsEveryReadIsAMistake(t *testing.T) {
	var o omissions
	read := request{Workload: lockWorkload, F: "read", Key: "locked-0"}
	for range 100 {
		o.noteOnLock(read, answer{Type: meansFail})
	}
	if err := o.mistake(); err == nil || !strings.Contains(err.Error(), "plain-lock") {
		t.Errorf("without any read: %v", err)
	}
	o.noteOnLock(read, answer{Type: meansOK})
	if err := o.mistake(); err != nil {
		t.Errorf("after a read: %v", err)
	}
}

func TestAConflictIsARefusalUnlessItSaysThatTheNodeDoesNotLead(t *testing.T) {
	s := newScriptedServer(t, withoutClient+"client: {changes: {add: {method: PUT, path: '/{{.Key}}'}}}",
		map[string]string{"/a": "409 NOT_LEADER", "/b": "409 the team has a leader"})
	for key, want := range map[string]bool{"a": true, "b": false} {
		_, err := clientOf(t, s, s.cluster).(declared.Client).Send(t.Context(), "add", key, 1)
		if errors.As(err, new(*histories.NotLeader)) != want {
			t.Errorf("%s: %v", key, err)
		}
	}
}
