package verdict

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

func TestASelectorThatNeverMatchesGetsAdvice(t *testing.T) {
	log := filepath.Join(t.TempDir(), "db.log")
	if err := os.WriteFile(log, []byte("started\nbecame leader at term 2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		status     histories.Status
		line, want string
	}{
		{histories.Status{Up: true, Role: "leader", Term: 2}, "became leader", ""},
		{histories.Status{Up: true, Role: "follower", Term: 2}, "became leader", "`status.leader`"},
		{histories.Status{Up: true, Role: "leader"}, "became leader", "`status.term`"},
		{histories.Status{Up: true, Role: "leader", Term: 2}, "is now the leader", "`leader-line`"},
	} {
		var s script
		for value := range int64(minSample) {
			s.do("write", "n1", value)
		}
		s.add(histories.Event{Process: histories.Observer, Type: histories.Info, Node: "n1", Status: &c.status})
		run := &rundir.Run{History: &histories.History{Events: s.History}, Logs: map[string]string{"n1": log}}
		advice := unmatched(run, Options{
			LeaderLine: regexp.MustCompile(c.line), Declared: Declared{StatusLeader: "x", StatusTerm: "y", LeaderLine: true},
		})
		if got, _, _ := strings.Cut(strings.Join(advice, ""), " "); got != c.want || len(advice) > 1 {
			t.Errorf("%q, want %s", advice, c.want)
		}
	}
}
