package loglines

import (
	"regexp"
	"strings"
	"testing"
)

var (
	leaderLine = regexp.MustCompile(`won term (\d+)`)
	roleLine   = regexp.MustCompile(`(?:shard (?P<group>\w+) )?is (?P<role>\S+) in (?P<term>\d+)$|term (?P<term>\d+): (?P<role>\w+)`)
)

func TestRolesAreReadAsSystemsSpellThem(t *testing.T) {
	for line, want := range map[string]struct {
		Record
		leads, ok bool
	}{
		"n1 won term 7":                                   {Record{"", 7, ""}, true, true},
		"is StateLeader in 3":                             {Record{"", 3, "StateLeader"}, true, true},
		"shard a is RAFT_LEADER in 3":                     {Record{"a", 3, "RAFT_LEADER"}, true, true},
		"term 4: leader":                                  {Record{"", 4, "leader"}, true, true},
		"term 4: preleader":                               {Record{"", 4, "preleader"}, false, true},
		"won term 7 " + strings.Repeat("x", FollowedSize): {Record{"", 7, ""}, true, true},
		strings.Repeat("x", 9000) + "won term 7":          {Record{"", 7, ""}, true, true},
		"n1 won term 1" + Restart:                         {},
		"won term 99999999999999999999":                   {},
	} {
		got, leads, ok := ParseRole(leaderLine, roleLine, line)
		if ok != want.ok || leads != want.leads || ok && got != want.Record {
			t.Errorf("%q: %+v, %t, %t", line, got, leads, ok)
		}
	}
}

func FuzzParseRole(f *testing.F) {
	f.Add(`(?P<term>\d*)(?P<role>.*)`, "3 leader")
	f.Add(`leader`, "leader")
	f.Fuzz(func(t *testing.T, pattern, line string) {
		if compiled, err := regexp.Compile(pattern); err == nil {
			if r, leads, ok := ParseRole(nil, compiled, line); ok && r.Value == "" || leads && !ok {
				t.Errorf("%+v, %t, %t", r, leads, ok)
			}
		}
	})
}
