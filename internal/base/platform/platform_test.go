package platform

import (
	"strings"
	"testing"
)

func TestARefusalEndsWithTheCommandThatWorks(t *testing.T) {
	for _, c := range []struct{ goos, cluster, command, want string }{
		{"linux", "local", "checker run", ""},
		{"darwin", "docker", "checker run --cluster docker", ""},
		{"darwin", "ssh", "checker run --cluster ssh", ""},
		{"darwin", "local", "checker run --system mine.yaml", "checker run --system mine.yaml --cluster docker"},
		{"darwin", "netns", "checker doctor --cluster netns --nodes 3", "checker doctor --nodes 3 --cluster docker"},
		{"darwin", "local", "checker run --cluster=local", "checker run --cluster docker"},
		{"windows", "docker", "checker run --cluster docker", "wsl checker run --cluster docker"},
	} {
		refusal := Refusal(c.goos, c.cluster, strings.Fields(c.command))
		if _, command, _ := strings.Cut(refusal, "\n  "); command != c.want || c.want == "" && refusal != "" {
			t.Errorf("%s on %s: %q, want the command %q", c.command, c.goos, refusal, c.want)
		}
	}
}
