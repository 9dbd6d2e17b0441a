package e2e

import (
	"os"
	"regexp"
	"strconv"
	"testing"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// Every agent, keeper and reference node pays for the initialization of all packages. The test counts bytes, which
// unlike the time do not depend on the load of the machine.
func TestNoPackageOfTheCheckerDoesMuchWorkAtTheStart(t *testing.T) {
	testenv.Slow(t)
	const maxBytes = 192 << 10
	c := newChecker(t, "version")
	c.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	status := c.run(t)
	line := regexp.MustCompile(`(?m)^init github.com/capsize-raft/capsize/(\S+) .* (\d+) bytes`)
	packages := line.FindAllStringSubmatch(c.out.String(), -1)
	if status != 0 || len(packages) == 0 {
		t.Fatalf("exit status %d\n%s", status, &c.out)
	}
	for _, p := range packages {
		if bytes, _ := strconv.Atoi(p[2]); bytes > maxBytes {
			t.Errorf("%s allocates %d bytes at the start: use package lazy or sync.OnceValue", p[1], bytes)
		}
	}
}
