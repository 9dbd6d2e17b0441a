package syncs

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// watched runs a script in a directory whose subdirectory data stands for the mount, and returns what was reported.
func watched(t *testing.T, script string) string {
	t.Helper()
	dir := t.TempDir()
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = log.Close() }()
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // the thread ends with the goroutine, and its filter too
		_ = unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
		listener, err := interceptCalls()
		if err != nil || !canContinueCalls() {
			close(done)
			return
		}
		go answerCalls(listener, filepath.Join(dir, "data"), log)
		command := exec.Command("sh", "-ec", "mkdir -p data/sub other; ln -s data link; touch new data/old; "+script)
		command.Dir = dir
		done <- command.Run()
	}()
	err, ran := <-done
	if !ran {
		t.Skip("seccomp cannot report calls here")
	}
	if err != nil {
		t.Fatalf("%s: %v", script, err)
	}
	text, err := os.ReadFile(log.Name())
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestTheFirstRenameAcrossTheMountIsReported(t *testing.T) {
	for script, reports := range map[string]int{
		"mv new data/state; test -f data/state":    1,
		`cd data; mv old "$OLDPWD/other/"`:         1,
		"mv new link/state; mv data/old other":     1,
		"mv data/old data/sub; test ! -f data/old": 0,
		"mv link/old data/sub":                     0,
		"mv new other; mv other data2":             0,
	} {
		if log := watched(t, script); strings.Count(log, "EXDEV") != reports {
			t.Errorf("%s: want %d reports, got %q", script, reports, log)
		}
	}
}
