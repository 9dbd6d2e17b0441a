package cli

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// starterStore has the interface that the files of init assume.
type starterStore struct {
	mu          sync.Mutex
	values      map[string]string
	losesWrites bool
}

func (s *starterStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	s.mu.Lock()
	defer s.mu.Unlock()
	held, exists := s.values[r.URL.Path]
	switch {
	case r.URL.Path == "/status":
		_, _ = io.WriteString(w, `{"role": "leader", "term": 7}`)
	case r.Method != http.MethodPut && !exists:
		w.WriteHeader(http.StatusNotFound)
	case r.Method == http.MethodGet:
		w.Header().Set("Connection", "close") // which a client must survive
		_, _ = io.WriteString(w, held)
	case r.Method == http.MethodPost && held != r.URL.Query().Get("expected"):
		w.WriteHeader(http.StatusConflict)
	case !s.losesWrites:
		s.values[r.URL.Path] = string(body)
	}
}

func TestTheClientProgramsOfInitWork(t *testing.T) {
	testenv.Slow(t)
	for language, tool := range map[string]string{"Python": "python3", "go": "go"} {
		t.Run(language, func(t *testing.T) {
			if _, err := exec.LookPath(tool); err != nil {
				t.Skip(err)
			}
			if err := initIn(t, nil, "init", "--client", language); err != nil {
				t.Fatal(err)
			}
			for losesWrites, want := range map[bool]string{false: "7 of 7 operations", true: "WRONG: want the value 41"} {
				server := httptest.NewServer(&starterStore{values: make(map[string]string), losesWrites: losesWrites})
				defer server.Close()
				var out bytes.Buffer
				root := newRoot(new(harness.Status))
				root.SetArgs([]string{"init", "--node", server.URL})
				root.SetOut(&out)
				if err := root.Execute(); err != nil || !strings.Contains(out.String(), want) ||
					!strings.Contains(out.String(), "leader in term 7") {
					t.Errorf("want %q: %v\n%s", want, err, &out)
				}
			}
		})
	}
}

func TestInitAddsAClientBesideASystemFileWithoutChangingIt(t *testing.T) {
	if err := initIn(t, map[string]string{"store/system.yaml": "name: mine"}, "init", "--client=python"); err != nil {
		t.Fatal(err)
	}
	wantInFile(t, "capsize_client.py", "class Client")
	if text, _ := os.ReadFile("system.yaml"); string(text) != "name: mine" {
		t.Errorf("the system file is now %q", text)
	}
	if err := initIn(t, nil, "init", "--client=rust"); err == nil || !strings.Contains(err.Error(), "python or go") {
		t.Errorf("an unknown language: %v", err)
	}
}

func TestTheJobsForPullRequestsRunTheRules(t *testing.T) {
	for _, c := range []struct{ platform, file, line string }{
		{"github", "../.github/workflows/capsize.yml", "command: rules"},
		{"gitlab", "../.gitlab-ci.yml", "- checker rules --system"},
	} {
		if err := initIn(t, nil, "init", "--ci", c.platform, capsizeAddress); err != nil {
			t.Fatal(err)
		}
		wantInFile(t, c.file, c.line)
	}
}
