package scratch

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"
)

const prefix = "capsize-test-"

// TestMain lets the test binary be a process that creates a directory, lends it to a child, and is
// killed.
func TestMain(m *testing.M) {
	parent := os.Getenv("SCRATCH_TEST_PARENT")
	if parent == "" {
		os.Exit(m.Run())
	}
	dir, err := New(parent, prefix)
	if err != nil {
		panic(err)
	}
	child := exec.Command("sh", "-c", `echo "$TMPDIR"; echo >"$GOTMPDIR/file"; read end`)
	child.Stdin, child.Stdout = os.Stdin, os.Stdout
	dir.Lend(child)
	if err := child.Run(); err != nil {
		panic(err)
	}
}

func there(path string) bool { _, err := os.Stat(path); return err == nil }

func TestADirectoryOfAKilledProcessIsRemovedOnceItsProgramsHaveEnded(t *testing.T) {
	parent := t.TempDir()
	victim := exec.Command(os.Args[0])
	victim.Env = append(os.Environ(), "SCRATCH_TEST_PARENT="+parent)
	in, ours, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	victim.Stdin = in
	out, err := victim.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := victim.Start(); err != nil {
		t.Fatal(err)
	}
	_ = in.Close()
	said, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Dir(said[:len(said)-1])

	clean := func() []string {
		t.Helper()
		removed, err := Clean(parent, prefix)
		if err != nil {
			t.Fatal(err)
		}
		return removed
	}
	if removed := clean(); len(removed) > 0 || !there(path) {
		t.Errorf("removed %v while the process runs", removed)
	}
	if err := victim.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_, _ = victim.Process.Wait()
	if removed := clean(); len(removed) > 0 || !there(path) {
		t.Errorf("removed %v while the killed process's program runs", removed)
	}
	_ = ours.Close() // ends the program
	for deadline := time.Now().Add(10 * time.Second); ; time.Sleep(time.Millisecond) {
		if slices.Equal(clean(), []string{path}) {
			break
		}
		if time.Now().After(deadline) {
			t.Fatal("the directory is still there after the end of all that used it")
		}
	}
	if there(path) {
		t.Error("it says that it removed the directory, which is there")
	}
}

func TestOnlyWhatNobodyUsesIsRemoved(t *testing.T) {
	parent := t.TempDir()
	used, err := New(parent, prefix)
	if err != nil {
		t.Fatal(err)
	}
	put := func(name string, age time.Duration) string {
		path := filepath.Join(parent, name)
		if err := os.MkdirAll(filepath.Join(path, "below"), 0o755); err != nil {
			t.Fatal(err)
		}
		then := time.Now().Add(-age)
		if err := os.Chtimes(path, then, then); err != nil {
			t.Fatal(err)
		}
		return path
	}
	dead := put(prefix+"1"+suffix, 0)
	withoutSuffix := put(prefix+"2", 25*time.Hour)
	foreign := put("other"+suffix, 48*time.Hour)

	next, err := New(parent, prefix)
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]bool{used.Path: true, next.Path: true, dead: false, withoutSuffix: true, foreign: true} {
		if there(path) != want {
			t.Errorf("%s is there: %v", filepath.Base(path), !want)
		}
	}
	for _, dir := range []*Dir{used, next} {
		if err := dir.Remove(); err != nil || there(dir.Path) {
			t.Errorf("after its removal %s is there: %v, %v", dir.Path, there(dir.Path), err)
		}
	}
}

// A process locks its directory shortly after creating it; another process may clean up in between.
func TestADirectoryIsNeverLostToACleaner(t *testing.T) {
	parent := t.TempDir()
	var work sync.WaitGroup
	for range 8 {
		work.Go(func() {
			for range 100 {
				dir, err := New(parent, prefix)
				if err != nil {
					t.Error(err)
					return
				}
				if err := os.WriteFile(filepath.Join(dir.Path, "file"), nil, 0o600); err != nil {
					t.Errorf("a directory in use: %v", err)
				}
				if err := dir.Remove(); err != nil {
					t.Error(err)
				}
			}
		})
	}
	work.Wait()
	if left, err := os.ReadDir(parent); err != nil || len(left) > 0 {
		t.Errorf("left: %v, %v", left, err)
	}
}
