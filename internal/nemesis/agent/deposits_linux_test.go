package agent

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/clusters"
)

func TestAnAgentThatLosesTheCheckerHealsTheFaultsThatAreActive(t *testing.T) {
	var request atomic.Value
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		request.Store(fmt.Sprint(r.Method, " ", r.URL, " ", r.Header.Get("X-Token"), " ", string(body)))
	}))
	defer server.Close()
	s := newSession(t)
	s.hello(nil)
	node := s.node()
	killLater(t, s.start(node))
	deposit := func(fault string, actions ...clusters.Action) {
		must(s, Deposit{Process: node.Name, Fault: fault, Actions: actions, Limit: time.Minute})
	}
	deposit("healed", clusters.Action{Argv: []string{"touch", "withdrawn"}})
	deposit("healed")
	deposit("active", clusters.Action{Argv: []string{"touch", "healed"}}, clusters.Action{
		Method: "PUT", URL: server.URL + "/off", Headers: http.Header{"X-Token": {"t"}}, Body: []byte("now"),
	})
	_ = s.in.Close()
	s.awaitEnd()
	_, healed := os.Stat(filepath.Join(node.Dir, "healed"))
	_, withdrawn := os.Stat(filepath.Join(node.Dir, "withdrawn"))
	if healed != nil || withdrawn == nil || request.Load() != "PUT /off t now" {
		t.Errorf("the active fault: %v, with the request %v; the withdrawn one: %v", healed, request.Load(), withdrawn)
	}
}

func TestTheGuardianRepeatsWhatAKilledAgentHadToHeal(t *testing.T) {
	var notes bytes.Buffer
	dir := t.TempDir()
	secondTime := []string{"sh", "-c", "test -f tried && touch healed || ! touch tried"}
	ofEndedProcess := clusters.Action{Method: "GET"} // it would never succeed
	err := new(deposits).set(Remedy{
		Deposit: Deposit{Fault: "mine", Actions: []clusters.Action{{Argv: secondTime}, ofEndedProcess}, Limit: time.Minute},
		Process: clusters.Process{Dir: dir},
	}, newJournal(&notes), true)
	undos, readErr := readJournal(&notes)
	if err != nil || readErr != nil || len(undos) != 1 {
		t.Fatal(err, readErr, undos)
	}
	err = revertAll(undos)
	if _, missing := os.Stat(filepath.Join(dir, "healed")); err != nil || missing != nil {
		t.Error(err, missing)
	}
}

func TestTheDataDirectoryExistsWithoutDiskFaults(t *testing.T) {
	s := newSession(t)
	s.hello(nil)
	node := s.node()
	node.Data = filepath.Join(node.Dir, "var", "data")
	killLater(t, s.start(node))
	if entries, err := os.ReadDir(node.Data); err != nil || len(entries) > 0 {
		t.Errorf("%v, %v", entries, err)
	}
}
