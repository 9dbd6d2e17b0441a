package command

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/findings/grounds"
	"github.com/capsize-raft/capsize/systems"
	"github.com/capsize-raft/capsize/workloads"
)

// program is a client in shell. Its answer depends on the key, and it appends each line of input to the file
// that is its first argument.
const program = `
echo ready
while read -r line; do
	printf '%s\n' "$line" >> "$1"
	id=${line#*'"id":'}; id=${id%%,*}
	case $line in
	*'"key":"ok"'*) echo "{\"id\":$id,\"type\":\"ok\",\"value\":7,\"revision\":3}" ;;
	*'"key":"list"'*) echo "{\"id\":$id,\"type\":\"ok\",\"value\":[1,2]}" ;;
	*'"key":"fail"'*) echo "{\"id\":$id,\"type\":\"fail\",\"error\":\"full\"}" ;;
	*'"key":"info"'*) echo "{\"id\":$id,\"type\":\"info\",\"error\":\"lost\",\"attempts\":2}" ;;
	*'"key":"refused"'*) echo "{\"id\":$id,\"type\":\"refused\",\"value\":9}" ;;
	*'"key":"follower"'*) echo "{\"id\":$id,\"type\":\"not-leader\",\"leader\":\"n2\",\"error\":\"ask n2\"}" ;;
	*'"key":"down"'*) echo "{\"id\":$id,\"type\":\"not-sent\",\"error\":\"refused\"}" ;;
	*'"key":"moved"'*) echo "{\"id\":$id,\"type\":\"ok\",\"answered-by\":\"n2\"}" ;;
	*'"key":"text"'*) echo "connecting" ;;
	*'"key":"other"'*) echo "{\"id\":0,\"type\":\"ok\"}" ;;
	*'"key":"crash"'*) echo "no such host" >&2; exit 3 ;;
	*'"key":"silent"'*) ;;
	esac
done
`

func programmed(t *testing.T) (systems.KV, string) {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "client.sh"), []byte(program), 0o600); err != nil {
		t.Fatal(err)
	}
	log := filepath.Join(dir, "log")
	spec, err := Parse("x.yaml", []byte(`
name: x
ports: {client: {number: 1}}
start: [node]
expected-errors: conflict
client: {program: [sh, client.sh, "`+log+`", "{{.Node}}", "{{.Dial \"client\"}}"], workloads: [list-append]}
`), dir)
	if err != nil {
		t.Fatal(err)
	}
	system, err := New(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	kv, err := system.Open(pair{}, "n1")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = kv.Close() })
	return kv, log
}

func TestAProgramPerformsOperations(t *testing.T) {
	kv, log := programmed(t)
	for key, want := range map[string]struct {
		outcome histories.Type
		says    string
	}{
		"ok": {histories.OK, ""}, "fail": {histories.Fail, "full"}, "info": {histories.Info, "lost"}, "refused": {histories.Fail, " 9"},
		"follower": {histories.Fail, "not the leader, which is n2"}, "down": {histories.Fail, "not sent: refused"}, "text": {histories.Info, "standard error"}, "other": {histories.Info, "want the id"},
		"crash": {histories.Info, "exit status 3: no such host"},
	} {
		reply, err := kv.Get(t.Context(), key)
		if got := histories.Outcome(err); got != want.outcome || err != nil && !strings.Contains(err.Error(), want.says) {
			t.Errorf("%s: %v, %v", key, got, err)
		}
		if key == "ok" && (!reply.Value.Equal(histories.Int(7)) || reply.Revision != 3) {
			t.Errorf("%+v", reply)
		}
		if attempts := systems.ClientCapabilitiesOf(kv).Attempts(); key == "info" && attempts != 2 {
			t.Errorf("%d attempts", attempts)
		}
	}
	if _, err := kv.CompareAndSwap(t.Context(), "ok", 4, 5); err != nil {
		t.Error(err)
	}
	lines, err := os.ReadFile(log)
	if err != nil || !strings.Contains(string(lines), `"f":"cas","key":"ok","value":[4,5]}`) {
		t.Errorf("%s, %v", lines, err)
	}
}

func TestAProgramNamesTheNodeThatHasAnsweredOneOperation(t *testing.T) {
	kv, _ := programmed(t)
	for _, c := range []struct{ key, want string }{{"moved", "n2"}, {"ok", ""}} {
		if _, err := kv.Put(t.Context(), c.key, 5); err != nil {
			t.Fatal(err)
		}
		if got := systems.ClientCapabilitiesOf(kv).AnsweredBy(); got != c.want {
			t.Errorf("the put of %s was answered by %q, want %q", c.key, got, c.want)
		}
	}
}

func TestAProgramThatDoesNotAnswerIsReplaced(t *testing.T) {
	kv, _ := programmed(t)
	if _, err := kv.Get(t.Context(), "ok"); err != nil { // the start of the program can take longer than the timeout
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := kv.Put(ctx, "silent", 5); histories.Outcome(err) != histories.Info {
		t.Errorf("%v", err)
	}
	if _, err := kv.Get(t.Context(), "ok"); err != nil {
		t.Errorf("the next operation: %v", err)
	}
}

func TestAProgramSupportsTheWorkloadsInTheFile(t *testing.T) {
	kv, _ := programmed(t)
	client, ok := kv.(workloads.ByName)
	if !ok || !client.PerformsAll("list-append") || client.PerformsAll("queue") {
		t.Fatalf("%T", kv)
	}
	reply, err := client.PerformByName(t.Context(), "list-append", "read", "list", histories.Nil)
	if list, ok := reply.Value.Ints(); err != nil || !ok || len(list) != 2 {
		t.Errorf("%v, %v", reply, err)
	}
}

func TestARefusalUnderALockIsNoUnexpectedError(t *testing.T) {
	kv, _ := programmed(t)
	for key, want := range map[string]bool{"refused": true, "fail": false} {
		_, err := kv.(workloads.ByName).PerformByName(t.Context(), lockWorkload, "write", key, histories.Int(1))
		if err == nil || systems.ClientCapabilitiesOf(kv).Documented(err.Error()) != want {
			t.Errorf("%v: want documented to be %t", err, want)
		}
	}
}

func TestAClientIsAProgramOrRequests(t *testing.T) {
	const rest = "name: x\nports: {client: {number: 1}}\nstart: [node]\n"
	for client, want := range map[string]string{
		"client: {program: [a], get: {method: GET, path: /}}": "either a program or requests",
		"client: {workloads: [queue], program: []}":           "want get and put, or a program",
		`client: {program: [a, "{{.Dial \"peer\"}}"]}`:        `no port "peer"`,
		`client: {program: [a, "{{.Listen \"client\"}}"]}`:    "unknown name .Listen",
	} {
		if _, err := Parse("x.yaml", []byte(rest+client), "."); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", client, err)
		}
	}
}

func TestAProgramThatDoesNotStartIsReported(t *testing.T) {
	for script, want := range map[string]string{
		"echo hello; sleep 9":                    `is not "ready": hello`,
		"echo no module named redis >&2; exit 1": "exit status 1: no module named redis",
	} {
		spec := loaded(t, "name: x\nports: {client: {number: 1}}\nstart: [node]\nclient: {program: [sh, -c, '"+script+"']}\n")
		if _, err := (&System{spec: spec}).Open(pair{}, "n1"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", script, err)
		}
	}
}

func TestAProgramReportsTheStatusOfItsNode(t *testing.T) {
	for answer, want := range map[string]histories.Status{
		`"last":9,"commit":"7","snapshot":null`: {Up: true, Loose: true, Role: "follower", Last: 9, Commit: 7},
		`"role":"Leader","term":4`:              {Up: true, Loose: true, Role: "leader", Leader: "n1", Term: 4},
		`"leader":"n1"`:                         {Up: true, Loose: true, Role: "leader", Leader: "n1"},
		`"leader":"n2"`:                         {Up: true, Loose: true, Role: "follower", Leader: "n2"},
		`"role":"candidate","leader":"n1"`:      {Up: true, Loose: true, Role: "candidate", Leader: "n1"},
	} {
		script := `echo ready; read -r line; case $line in *'"f":"status"'*) echo '{"id":1,"type":"ok",` + answer + `}';; esac; read -r line`
		client := &programClient{
			spec: &Spec{Status: &Status{Program: true}}, node: "n1", argv: []string{"sh", "-c", script},
			nodeAt: func(leader string) string { return leader },
		}
		if got, err := client.Capabilities().Status(t.Context()); err != nil || got != want {
			t.Errorf("%s: %+v, %v", answer, got, err)
		}
		_ = client.Close()
	}
}

func TestAnIndexThatIsNoNaturalNumberIsAMistakeOfTheProgram(t *testing.T) {
	for field, isWrong := range map[string]bool{
		`"last":9`: false, `"last":"9"`: false, `"snapshot":null`: false, `"snapshot":-1`: false, `"other":[]`: false,
		`"last":[2,9]`: true, `"commit":7.5`: true, `"commit":"none"`: true, `"snapshot":-4`: true, `"snapshot":false`: true,
	} {
		script := `echo ready; read -r line; echo '{"id":1,"type":"ok","role":"leader",` + field + `}'; read -r line`
		system := &System{spec: loaded(t, bareSystem+"start: [node]\nstatus: {program: true}\n")}
		client := &programClient{
			spec: system.spec, system: system, node: "n1", argv: []string{"sh", "-c", script},
			nodeAt: func(leader string) string { return leader },
		}
		if status, err := client.status(t.Context()); err != nil || status.Role != "leader" {
			t.Errorf("%s: %+v, %v", field, status, err)
		}
		_ = client.Close()
		if err := system.mistake(); (err != nil) != isWrong || isWrong && grounds.PartOf(err) != grounds.PartIndexes {
			t.Errorf("%s: the mistake is %v", field, err)
		}
	}
}

func TestOnlyAStatusOrStateMustHaveTheTypesOfItsFields(t *testing.T) {
	line := []byte(`{"id":1,"type":"ok","revision":7,"at":"noon","members":3,"groups":{}}`)
	if reply, err := new(programClient).read(request{ID: 1, F: "write"}, line); err != nil || reply.Revision != 7 {
		t.Errorf("a write: %+v, %v", reply, err)
	}
	if _, err := new(programClient).read(request{ID: 1, F: "state"}, line); err == nil {
		t.Error("a state at noon was accepted")
	}
}
