package disk

import (
	"bufio"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/nemesis/agent/syncs"
)

func TestTheFirstRenameAcrossTheMountIsReported(t *testing.T) {
	for script, crosses := range map[string]bool{
		"mv new data/state; test -f data/state":    true,
		`cd data; mv old "$OLDPWD/other/"`:         true,
		"mv new link/state":                        true,
		"mv data/old data/sub; test ! -f data/old": false,
		"mv link/old data/sub":                     false,
		"mv new other; mv other data2":             false,
	} {
		_, dir := covered(t)
		command := exec.Command("sh", "-ec", "mkdir data/sub other; ln -s data link; touch new data/old; "+script)
		command.Dir = filepath.Dir(dir)
		if out, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", script, err, out)
		}
		if size, err := unix.Getxattr(dir, syncs.Renamed, nil); err != nil || (size > 0) != crosses {
			t.Fatalf("%s: the report has %d bytes: %v", script, size, err)
		}
		if !crosses {
			continue
		}
		log, writer := io.Pipe()
		stop := syncs.ReportRename(dir, writer)
		line, _ := bufio.NewReader(log).ReadString('\n')
		stop()
		if !strings.Contains(line, "EXDEV") {
			t.Errorf("%s: the log has %q", script, line)
		}
	}
}
