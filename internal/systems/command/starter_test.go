package command

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
)

// store is a store that fits the starter file.
func store(forgets bool) http.HandlerFunc {
	keys := make(map[string]string)
	return func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		value, known := keys[r.URL.Path]
		switch {
		case r.URL.Path == "/status":
			_, _ = io.WriteString(w, `{"role": "leader", "term": 7}`)
		case r.Method == http.MethodPut:
			if !forgets {
				keys[r.URL.Path] = string(body)
			}
		case !known:
			w.WriteHeader(http.StatusNotFound)
		default:
			_, _ = io.WriteString(w, value)
		}
	}
}

func TestTheStarterFileIsValidAndDetectsALostWrite(t *testing.T) {
	spec := loaded(t, Starter("my.yaml"))
	if !strings.Contains(Starter("my.yaml"), "--system my.yaml") {
		t.Error("the comments do not name the file")
	}
	for forgets, want := range map[bool]string{false: "", true: "want the value 41"} {
		server := httptest.NewServer(store(forgets))
		t.Cleanup(server.Close)
		trials, err := TryNode(t.Context(), spec, server.URL)
		if err != nil || len(trials) != 4 || trials[3].Meaning != "leader in term 7" {
			t.Fatalf("%+v, %v", trials, err)
		}
		if last := trials[2]; last.Wrong != want || last.Outcome != "ok" {
			t.Errorf("a store that forgets: %v: %+v", forgets, last)
		}
	}
}

func TestTheStarterFileLeavesAWriteWithStatus503Indeterminate(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	t.Cleanup(server.Close)
	trials, err := TryNode(t.Context(), loaded(t, Starter("two\nlines.yaml")), server.URL)
	if err != nil || len(trials) != 4 || trials[0].Outcome != "fail" || trials[1].Outcome != "info" {
		t.Errorf("want a failed read and an indeterminate write: %+v, %v", trials, err)
	}
}

func TestANodeIsTriedWithAllRequestsOfItsFile(t *testing.T) {
	const file = smallest + `  operations:
    set:
      add: {method: POST, path: /set, body: "{{.Value}}", answers: [{status: 200, means: ok}]}
      read: {method: GET, path: /set, answers: [{status: 200, means: ok, value: body}]}
status: {method: GET, path: /status, match: 'term=(\d+)', term: $1, leader: '{{match "^leader" .Answer}}'}
state: {method: GET, path: /state, at: applied, parts: {keys: digest}}
`
	answers := map[string]string{"/set": "41", "/status": "leader, term=7", "/state": `{"applied":5,"digest":"ab"}`}
	for wrong, says := range map[string]string{"": "", "/set": "want the value [41]", "/status": "term at $1: no such value", "/state": "at applied: the answer is not JSON"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != wrong {
				_, _ = io.WriteString(w, answers[r.URL.Path])
			}
		}))
		t.Cleanup(server.Close)
		trials, err := TryNode(t.Context(), loaded(t, file), server.URL)
		if err != nil || len(trials) != 7 {
			t.Fatalf("%+v, %v", trials, err)
		}
		found := ""
		for _, trial := range trials[3:] { // those before are of the register
			found += trial.Wrong
		}
		if found != says && (says == "" || !strings.Contains(found, says)) {
			t.Errorf("a server with a wrong %q: %q, want %q", wrong, found, says)
		}
		if status := trials[5]; wrong == "" && status.Meaning != "leader in term 7" {
			t.Errorf("%+v", status)
		}
	}
}

func TestAnInvalidAddressIsRejected(t *testing.T) {
	if _, err := TryNode(t.Context(), loaded(t, Starter("x")), "localhost"); err == nil || !strings.Contains(err.Error(), "want host:port") {
		t.Error(err)
	}
}

func TestTheMarkedStarterIsRefusedAndNamesSectionsThatExist(t *testing.T) {
	marked := MarkedStarter("my.yaml", "")
	if _, err := Parse("my.yaml", []byte(marked), "."); err == nil || !strings.Contains(err.Error(), "such as role") {
		t.Errorf("want a list of the invented values: %v", err)
	}
	for _, named := range regexp.MustCompile(`(?:"([^"]+)" in )?(docs/[\w-]+\.md)`).FindAllStringSubmatch(marked, -1) {
		page, err := os.ReadFile("../../../" + named[2])
		if err != nil || !strings.Contains(string(page), "# "+named[1]) {
			t.Errorf("%s does not exist: %v", named[0], err)
		}
	}
}

func TestAWrongSelectorAndAMissingRoleAreNamed(t *testing.T) {
	spec := loaded(t, Starter("my.yaml"))
	for body, isWrong := range map[string]bool{`{"value": "41"}`: true, `41`: false} {
		_, err := spec.Client.Get.Answers[0].reply(httpAnswer{data: []byte(body)}, number)
		if strings.Contains(fmt.Sprint(err), `try "value: value"`) != isWrong {
			t.Errorf("%s: %v", body, err)
		}
	}
	for body, isWrong := range map[string]bool{`{"state": "leader"}`: true, `{"role": "follower"}`: false} {
		var problem error
		ctx := attached.With(t.Context(), func(v *attached.Values) { v.OnStatus = func(err error) { problem = err } })
		spec.Status.showToWatcher(ctx, httpAnswer{data: []byte(body)}, "n1")
		if strings.Contains(fmt.Sprint(problem), "no field role") != isWrong {
			t.Errorf("%s: %v", body, problem)
		}
	}
}

// Starter returns a template for a system file. Its comments refer to the file as path.
func Starter(path string) string { return mistakes.WithExamples(MarkedStarter(path, "")) }
