//go:build unix

package child

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"testing"
	"time"
)

// TestMain is also the child. It doubles numbers, and its argument says what it does at an interruption.
func TestMain(m *testing.M) {
	parent, err := Parent()
	if err != nil {
		os.Exit(m.Run())
	}
	interrupted := make(chan os.Signal, 1)
	signal.Notify(interrupted, os.Interrupt)
	if os.Args[1] == "obey" {
		go func() {
			<-interrupted
			os.Exit(5)
		}()
	}
	for n := 0; parent.Receive(&n) == nil && parent.Send(2*n) == nil; {
		fmt.Println("doubled", n)
	}
}

// doubler returns a child that has answered once.
func doubler(ctx context.Context, t *testing.T, c Command) *Process {
	t.Helper()
	c.Path = os.Args[0]
	p, err := Start(ctx, c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	if err := p.Send(21); err != nil {
		t.Fatal(err)
	}
	var answer int
	if err := p.Receive(&answer); err != nil || answer != 42 {
		t.Fatalf("%d, %v", answer, err)
	}
	return p
}

func TestAChildAnswersApartFromItsOutputAndEndsWithItsInput(t *testing.T) {
	p := doubler(t.Context(), t, Command{Args: []string{"obey"}})
	p.CloseSend()
	if err := p.Receive(new(int)); err == nil {
		t.Error("a value after the end")
	}
	if status, err := p.Wait(); status != 0 || err != nil || p.Output(100) != "doubled 21\n" {
		t.Errorf("%d, %v: %q", status, err, p.Output(100))
	}
}

func TestTheEndOfTheContextStopsAChildOrKillsIt(t *testing.T) {
	for name, c := range map[string]struct {
		command Command
		status  int
	}{
		"it obeys":         {Command{Args: []string{"obey"}, Stop: os.Interrupt, Grace: time.Hour}, 5},
		"it does not obey": {Command{Args: []string{"ignore"}, Stop: os.Interrupt, Grace: time.Millisecond}, -1},
		"it is not asked":  {Command{Args: []string{"obey"}}, -1},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		p := doubler(ctx, t, c.command)
		cancel()
		if status, err := p.Wait(); status != c.status || err == nil {
			t.Errorf("%s: %d, %v", name, status, err)
		}
	}
}

func TestRunReturnsTheEndOfTheOutputAndLeavesNoFile(t *testing.T) {
	temporary := t.TempDir()
	t.Setenv("TMPDIR", temporary)
	var stdout strings.Builder
	command := Command{Path: "sh", Args: []string{"-c", "echo result; echo first last >&2; exit 3"}, Stdout: &stdout}
	output, err := Run(t.Context(), command, 5)
	if err == nil || output != "last\n" || stdout.String() != "result\n" {
		t.Errorf("%v: %q and %q", err, output, &stdout)
	}
	if _, err := Start(t.Context(), Command{Path: "./missing"}); err == nil {
		t.Error("a missing program has started")
	}
	if left, err := os.ReadDir(temporary); err != nil || len(left) > 0 {
		t.Errorf("%v, %v", left, err)
	}
}
