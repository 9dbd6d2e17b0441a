package agent

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/capsize-raft/capsize/internal/base/wait"
)

// idleCommand is the argument with which the agent's program calls [idle].
const idleCommand = "idle"

const idlePoll = time.Second

// idle keeps a container running until SIGTERM or SIGINT. With a limit other than 0 it also returns, with an error,
// when no process has called [serveSSH] for that long, so that the container of a killed checker ends by itself.
func idle(limit time.Duration) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer stop()
	for served := time.Now(); wait.Sleep(ctx, idlePoll); {
		if limit == 0 || isServing() {
			served = time.Now()
		} else if time.Since(served) > limit {
			return fmt.Errorf("no checker was attached for %s", limit)
		}
	}
	return nil
}

// isServing reports whether a process runs a program of this name with the argument [hostCommand].
func isServing() bool {
	files, _ := filepath.Glob("/proc/[0-9]*/cmdline") // the pattern is valid
	return slices.ContainsFunc(files, func(file string) bool {
		text, _ := os.ReadFile(file) // the process may have exited
		program, _, _ := strings.Cut(string(text), "\x00")
		return program == os.Args[0] && strings.HasSuffix(string(text), "\x00"+hostCommand+"\x00")
	})
}
