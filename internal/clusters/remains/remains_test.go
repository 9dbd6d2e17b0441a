package remains

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/testenv"
)

// start runs a copy of a program of this machine from a directory, under another name.
func start(t *testing.T, dir, name, program string, args ...string) *exec.Cmd {
	t.Helper()
	path, err := exec.LookPath(program)
	if err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, name)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, data, 0o700); err != nil {
		t.Fatal(err)
	}
	var cmd *exec.Cmd
	for range 100 { // a process that another test forks at this moment may hold the file open for writing
		cmd = exec.Command(file, args...) // a command can be started only once, even if that fails
		err = cmd.Start()
		if !errors.Is(err, syscall.ETXTBSY) {
			break
		}
		time.Sleep(10 * time.Millisecond)
	}
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() { _ = cmd.Wait(); close(ended) }()
	t.Cleanup(func() { _ = cmd.Process.Kill(); <-ended })
	return cmd
}

func runs(cmd *exec.Cmd) bool { return cmd.Process.Signal(syscall.Signal(0)) == nil }

// ends waits until a killed process has ended.
func ends(cmd *exec.Cmd) bool {
	for deadline := time.Now().Add(10 * time.Second); runs(cmd); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}

func TestRemoveWaitsForAgentsAndKillsWhatTheyLeft(t *testing.T) {
	testenv.Slow(t)
	root := t.TempDir()
	dir, other := filepath.Join(root, "run"), filepath.Join(root, "run-2")
	agent := start(t, filepath.Join(dir, "n1"), "agent", "sh", "-c", "sleep 1; echo healed > "+filepath.Join(root, "healed"))
	node := start(t, filepath.Join(dir, "n1"), "raftnode", "sleep", "600")
	bystander := start(t, other, "raftnode", "sleep", "600")

	if err := Remove(t.Context(), Local, "0102-150405-abcdef", dir); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(root, "healed")); err != nil {
		t.Error("the agent was not waited for")
	}
	if !ends(agent) || !ends(node) {
		t.Error("processes of the dead run still run")
	}
	if !runs(bystander) {
		t.Error("a process of another run was killed")
	}
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the directory: %v", err)
	}
	if _, err := os.Stat(other); err != nil {
		t.Errorf("the directory of another run: %v", err)
	}
}

func TestRemoveRefusesADirectoryThatCannotBeARuns(t *testing.T) {
	refuse := func(string) (string, error) { t.Error("a command ran"); return "", nil }
	for _, dir := range []string{"", "/", "/var", "var/lib"} {
		if err := Remove(t.Context(), func(_ context.Context, command string) (string, error) { return refuse(command) }, "x", dir); err == nil {
			t.Errorf("%q is accepted", dir)
		}
	}
}

func TestWhoUsesADirectory(t *testing.T) {
	const text = `lrwxrwxrwx 1 root root 0 Dec 19 00:26 /proc/10/exe -> /var/lib/capsize/a/agent
lrwxrwxrwx 1 root root 0 Dec 19 00:26 /proc/11/exe -> /var/lib/capsize/a/raftnode (deleted)
lrwxrwxrwx 1 root root 0 Dec 19 00:26 /proc/12/exe -> /var/lib/capsize/ab/raftnode
lrwxrwxrwx 1 root root 0 Dec 19 00:26 /proc/13/exe -> /usr/bin/java
lrwxrwxrwx 1 root root 0 Dec 19 00:26 /proc/14/exe -> /bin/bash
lrwxrwxrwx 1 root root 0 Dec 19 00:26 /proc/15/exe -> /var/lib/capsize/a/raftnode
lrwxrwxrwx 1 root root 0 Dec 19 00:26 /proc/10/cwd -> /var/lib/capsize/a
lrwxrwxrwx 1 root root 0 Dec 19 00:26 /proc/13/cwd -> /var/lib/capsize/a/data
lrwxrwxrwx 1 root root 0 Dec 19 00:26 /proc/14/cwd -> /var/lib/capsize/a
10 (agent) S 1 10 10 0 -1 4194560 1 0 0 0 0 0 0 0 20 0 1 0 12345 0 0
11 (raft) node) S 1 11 11 0 -1 4194560 1 0 0 0 0 0 0 0 20 0 1 0 12345 0 0
12 (raftnode) S 1 12 12 0 -1 4194560 1 0 0 0 0 0 0 0 20 0 1 0 12345 0 0
13 (java) S 1 13 13 0 -1 4194560 1 0 0 0 0 0 0 0 20 0 1 0 12345 0 0
14 (bash) S 1 14 14 34816 14 4194560 1 0 0 0 0 0 0 0 20 0 1 0 12345 0 0
15 (raftnode) Z 1 15 15 0 -1 4194560 1 0 0 0 0 0 0 0 20 0 1 0 12345 0 0
`
	want := []user{{10, "/var/lib/capsize/a/agent"}, {11, "/var/lib/capsize/a/raftnode"}, {13, ""}}
	if got := parseUsers(text, "/var/lib/capsize/a"); !slices.Equal(got, want) {
		t.Errorf("%v, want %v: not the shell of a person who looks at the files, nor what has ended", got, want)
	}
}

func TestWhatIsMountedOnADirectory(t *testing.T) {
	const text = `22 1 0:20 / / rw - ext4 /dev/vda rw
40 22 0:41 / /runs/a/n1/data rw,nosuid - fuse.capsize capsize rw
41 22 0:42 / /runs/a/n2/my\040data rw,nosuid - fuse.capsize capsize rw
42 22 0:43 / /runs/ab/data rw,nosuid - fuse.capsize capsize rw
43 22 0:44 / /runs/a/disk rw shared:1 - ext4 /dev/vdb rw
`
	layers, foreign := parseMounts(text, "/runs/a")
	if !slices.Equal(layers, []string{"/runs/a/n2/my data", "/runs/a/n1/data"}) || !slices.Equal(foreign, []string{"/runs/a/disk"}) {
		t.Errorf("layers %q, others %q", layers, foreign)
	}
}

func TestTablesOfARun(t *testing.T) {
	text := "table inet capsize_0102_150405_abcdef_n1\ntable inet capsize_0102_150405_abcdef_n1_packets\ntable inet capsize_0102_150405_fedcba_n1\ntable ip nat\n"
	if got := parseTables(text, "0102-150405-abcdef"); len(got) != 2 || !strings.HasPrefix(got[0], "table inet capsize_0102_150405_abcdef_") {
		t.Errorf("%q", got)
	}
}
