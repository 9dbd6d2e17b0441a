package verdict

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/run/rundir"
)

func TestASelectorThatNeverMatchesGetsAdvice(t *testing.T) {
	log := filepath.Join(t.TempDir(), "db.log")
	if err := os.WriteFile(log, []byte("started\nbecame leader at term 2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	leader := histories.Status{Up: true, Role: "leader", Term: 2}
	firstLeader := histories.Status{Up: true, Role: "leader"}
	follower := histories.Status{Up: true, Role: "follower", Term: 2}
	for _, c := range []struct {
		status     histories.Status
		nodes      []string // Each of them reports the status once.
		needs      checkers.Need
		line, want string
		isUnused   bool
	}{
		{leader, []string{"n1"}, "", "became leader", "", false},
		{follower, []string{"n1"}, "", "became leader", "`status.leader`", false},
		{follower, []string{"n1", "n2"}, "", "became leader", "`status.leader`", true},
		{firstLeader, []string{"n1", "n1"}, "", "became leader", "`status.term`", false},
		{firstLeader, []string{"n1", "n2"}, "", "became leader", "`status.term`", true},
		{leader, []string{"n1"}, "", "is now the leader", "`leader-line`", false},
		{leader, []string{"n1"}, checkers.NeedLeaders, "is now the leader", "`leader-line`", true},
	} {
		var s script
		for value := range int64(minSample) {
			s.do("write", "n1", value)
		}
		for _, node := range c.nodes {
			s.add(histories.Event{Process: histories.Observer, Type: histories.Info, Node: node, Status: &c.status})
		}
		run := &rundir.Run{History: &histories.History{Events: s.History}, Logs: map[string]string{"n1": log}}
		run.Facts.Nodes = []string{"n1", "n2"}
		advice, unused := unmatched(run, Options{
			LeaderLine: regexp.MustCompile(c.line), Declared: Declared{StatusLeader: "x", StatusTerm: "y", LeaderLine: true},
		}, []checkers.Result{{Needs: c.needs}})
		if got, _, _ := strings.Cut(strings.Join(advice, ""), " "); got != c.want || len(advice) > 1 {
			t.Errorf("%q, want %s", advice, c.want)
		}
		if (unused != "") != c.isUnused {
			t.Errorf("%+v: the unused selector is %q", c, unused)
		}
	}
}
