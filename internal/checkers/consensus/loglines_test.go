package consensus

import (
	"regexp"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/checkers/checktest"
	"github.com/capsize-raft/capsize/internal/nodes/loglines"
)

func TestSafetyIsCheckedInLogs(t *testing.T) {
	const group, restart = `(?:(?P<group>\w+): )?`, loglines.Restart + "\n"
	role := regexp.MustCompile(group + `(?P<role>\w+) in (?P<term>\d+)`)
	vote := regexp.MustCompile(group + `vote (?P<term>\d+) (?P<candidate>\w+)`)
	apply := regexp.MustCompile(group + `apply (?P<index>\d+) (?P<digest>\w+)`)
	for name, c := range map[string]struct {
		checker    checkers.Checker
		n1, n2, n3 string
		want       checkers.Verdict
		says       string
	}{
		"one leader":                  {&Leaders{RoleLine: role}, "Leader in 2\n", "Candidate in 2\n", "", checkers.Valid, "1 term"},
		"two leaders":                 {&Leaders{RoleLine: role}, "Leader in 2\n", "LEADER in 2\n", "", checkers.Invalid, "term 2 had 2"},
		"a term that a kill has cut":  {&Leaders{RoleLine: role}, "Leader in 2\n", "Leader in 2" + restart, "Leader in 2", checkers.Valid, ""},
		"two leaders in two groups":   {&Leaders{RoleLine: role, Groups: 2}, "Leader in 2\n", "Leader in 2\n", "", checkers.Valid, "each Raft group"},
		"three leaders in two groups": {&Leaders{RoleLine: role, Groups: 2}, "Leader in 2\n", "Leader in 2\n", "Leader in 2\n", checkers.Invalid, "3 leaders"},
		"leaders of named groups":     {&Leaders{RoleLine: role}, "a: Leader in 2\n", "b: Leader in 2\n", "", checkers.Valid, ""},
		"leaders of one named group":  {&Leaders{RoleLine: role, Groups: 2}, "a: Leader in 2\n", "a: Leader in 2\n", "", checkers.Invalid, "group a"},

		"a repeated vote":          {&Votes{Line: vote}, "vote 2 a\nvote 2 a\nvote 3 b\n", "vote 2 b\n", "", checkers.Valid, "4 logged votes"},
		"two votes":                {&Votes{Line: vote}, "", "vote 2 a\r\nvote 2 b\r\n", "", checkers.Invalid, "n2 voted in term 2 for a"},
		"two votes in two groups":  {&Votes{Line: vote, Groups: 2}, "vote 2 a\nvote 2 b\n", "", "", checkers.Valid, ""},
		"a vote before its sync":   {&Votes{Line: vote}, "vote 2 a\n" + restart + "vote 2 b\n", "", "", checkers.Unknown, "vote-line-after-sync"},
		"a forgotten durable vote": {&Votes{Line: vote, AfterSync: true}, "vote 2 a\n" + restart + "vote 2 b\n", "", "", checkers.Invalid, ""},
		"no vote at all":           {&Votes{Line: vote}, "hello\n", "", "", checkers.Unknown, "matches vote-line"},

		"the same entries":         {&AppliedEntries{Line: apply}, "apply 1 ab\n" + restart + "apply 1 ab\n", "apply 1 ab\n", "", checkers.Valid, ""},
		"different entries":        {&AppliedEntries{Line: apply}, "apply 2 x\n", "apply 1 y\napply 2 z\n", "apply 1 w\n", checkers.Invalid, "index 1: y"},
		"another after a restart":  {&AppliedEntries{Line: apply}, "apply 1 a\n" + restart + "apply 1 b\n", "", "", checkers.Invalid, ""},
		"digests that a kill cuts": {&AppliedEntries{Line: apply}, "apply 1 abc\n", "apply 1 ab" + restart, "apply 1 a", checkers.Valid, ""},
		"entries of two groups":    {&AppliedEntries{Line: apply}, "a: apply 1 x\nb: apply 1 y\n", "", "", checkers.Valid, ""},
	} {
		run := &checkers.Run{Nodes: []string{"n1", "n2", "n3"}, Logs: checktest.Traces(t, map[string]string{"n1": c.n1, "n2": c.n2, "n3": c.n3})}
		if got := c.checker.Check(t.Context(), run); got.Verdict != c.want || !strings.Contains(got.Summary, c.says) {
			t.Errorf("%s: %s: %s", name, got.Verdict, got.Summary)
		}
	}
}
