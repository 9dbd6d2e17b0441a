package coverage

import (
	"regexp"
	"strings"
	"testing"
)

func TestLinesThatDifferInNumbersHaveOneTemplate(t *testing.T) {
	// Each case has two lines of one kind, and then a line of another kind.
	for _, lines := range [][3]string{
		{
			"2026-01-02 10:00:00.1 I | raft: 8e9e05c5 became leader at term 2",
			"2026-01-03 11:30:00.7 I | raft: 91bc3c39 became leader at term 17",
			"2026-01-03 11:30:00.7 I | raft: 91bc3c39 became follower at term 17",
		},
		{
			`{"ts":1.5,"msg":"saved snapshot (a+b)","path":"/tmp/n1/snap","index":10}`,
			`{"ts":2.5,"msg":"saved snapshot (a+b)","path":"/tmp/n2/snap","index":20}` + "\r",
			`{"ts":2.5,"msg":"sent snapshot (a+b)","path":"/tmp/n2/snap","index":20}`,
		},
		{"节点 3 成为 领导者", "节点 12 成为 领导者", "节点 3 成为 跟随者"},
	} {
		template := TemplateOf(lines[0])
		pattern := regexp.MustCompile(template)
		if got := TemplateOf(lines[1]); got != template {
			t.Errorf("%q has the template %q, want %q", lines[1], got, template)
		}
		if !pattern.MatchString(lines[1]) {
			t.Errorf("%q does not match %q, want a match", template, lines[1])
		}
		if pattern.MatchString(lines[2]) {
			t.Errorf("%q matches %q, want no match", template, lines[2])
		}
	}
}

func FuzzATemplateMatchesItsLine(f *testing.F) {
	f.Add("n1 became leader [term=3] (a.b) \xff\x1b[0m")
	f.Fuzz(func(t *testing.T, line string) {
		line = strings.ReplaceAll(line, "\n", " ")
		if template := TemplateOf(line); !regexp.MustCompile(template).MatchString(line) {
			t.Errorf("%q does not match %q, want a match", template, line)
		}
	})
}
