package verdict

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

func TestASelectorThatNeverMatchesGetsAdvice(t *testing.T) {
	leader := histories.Status{Up: true, Role: "leader", Term: 2}
	firstLeader := histories.Status{Up: true, Role: "leader"}
	follower := histories.Status{Up: true, Role: "follower", Term: 2}
	for _, c := range []struct {
		status   histories.Status
		nodes    []string // Each of them reports the status once.
		want     string
		isUnused bool
	}{
		{leader, []string{"n1"}, "", false},
		{follower, []string{"n1"}, "`status.leader`", false},
		{follower, []string{"n1", "n2"}, "`status.leader`", true},
		{firstLeader, []string{"n1", "n1"}, "`status.term`", false},
		{firstLeader, []string{"n1", "n2"}, "`status.term`", true},
	} {
		var s script
		for value := range int64(minSample) {
			s.do("write", "n1", value)
		}
		for _, node := range c.nodes {
			s.add(histories.Event{Process: histories.Observer, Type: histories.Info, Node: node, Status: &c.status})
		}
		run := &rundir.Run{History: &histories.History{Events: s.History}}
		run.Facts.Nodes = []string{"n1", "n2"}
		advice, unused := unmatched(run, Options{Declared: Declared{StatusLeader: "x", StatusTerm: "y"}})
		if got, _, _ := strings.Cut(strings.Join(advice, ""), " "); got != c.want || len(advice) > 1 {
			t.Errorf("%q, want %s", advice, c.want)
		}
		if (unused != "") != c.isUnused {
			t.Errorf("%+v: the unused selector is %q", c, unused)
		}
	}
}

func TestAPatternForRolesMustMatchALine(t *testing.T) {
	log := filepath.Join(t.TempDir(), "db.log")
	if err := os.WriteFile(log, []byte("started\nbecame \x1b[1mleader\x1b[0m at term 2\r\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	var s script
	for value := range int64(minSample) {
		s.do("write", "n1", value)
	}
	run := &rundir.Run{History: &histories.History{Events: s.History}, Logs: map[string]string{"n1": log}}
	for pattern, isSilent := range map[string]bool{`became leader at term (\d+)$`: false, "is now the leader": true} {
		line := regexp.MustCompile(pattern)
		for key, o := range map[string]Options{"leader-line": {LeaderLine: line}, "role-line": {RoleLine: line}} {
			o.HasSystemFile = true
			doubt := doubtIn(newTrial(t.Context(), run, nil, o).declared)
			if strings.Contains(doubt, "`"+key+"` matches no line") != isSilent {
				t.Errorf("%s: %s: the doubt is %q", key, pattern, doubt)
			}
		}
	}
}
