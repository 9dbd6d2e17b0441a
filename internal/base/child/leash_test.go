//go:build unix

package child

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"testing"
)

const leashRole = "_CAPSIZE_TEST_LEASH_ROLE"

// The test binary plays the parent and its child. The child shares the parent's output, which therefore ends only when
// both have ended.
func TestALeashedChildLearnsThatItsParentWasKilled(t *testing.T) {
	args := []string{"-test.run=^" + t.Name() + "$"}
	switch os.Getenv(leashRole) {
	case "parent":
		env := append(os.Environ(), leashRole+"=child")
		_, err := Run(t.Context(), Command{Path: os.Args[0], Args: args, Env: env, IsLeashed: true, Stdout: os.Stdout}, 0)
		t.Fatal("the child has ended before its parent:", err)
	case "child":
		gone := ParentGone()
		fmt.Println("waiting")
		<-gone
		fmt.Println("orphaned")
		return
	}
	if ParentGone() != nil {
		t.Error("a process without a leash has one")
	}
	parent := exec.CommandContext(t.Context(), os.Args[0], args...)
	parent.Env = append(os.Environ(), leashRole+"=parent")
	out, err := parent.StdoutPipe()
	if err := errors.Join(err, parent.Start()); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = parent.Wait() }() // it was killed
	lines := bufio.NewScanner(out)
	for _, want := range []string{"waiting", "orphaned"} {
		if !lines.Scan() || lines.Text() != want {
			t.Fatalf("got %q, want %q", lines.Text(), want)
		}
		_ = parent.Process.Kill() // the second time it has ended
	}
}

func TestEachLineOfTheOutputIsPassedOnOnce(t *testing.T) {
	var lines []string
	script := "printf 'one\\ntw'; sleep 0.3; printf 'o\\n'; echo three >&2"
	each := func(line string) { lines = append(lines, line) }
	_, err := Run(t.Context(), Command{Path: "/bin/sh", Args: []string{"-c", script}, EachLine: each}, 0)
	if err != nil || !slices.Equal(lines, []string{"one", "two", "three"}) {
		t.Errorf("got %q and %v", lines, err)
	}
}
