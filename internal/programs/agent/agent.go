// Package agent is the agent's program. The agent is the part of the nemesis that runs on a node.
// The checker copies it to the node, starts it, and communicates with it over its standard input
// and output.
package agent

import (
	"context"
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"

	"golang.org/x/term"

	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/userns"
	"github.com/capsize-raft/capsize/internal/nemesis/agent"
)

const help = `The capsize agent injects and heals faults on one node of a cluster under test.

Do not run it by hand: the checker copies it to each node, starts it, and sends it requests on
standard input, one JSON line each; it replies on standard output, one JSON line each. If the
checker is silent for too long, the agent heals all faults and exits. A child process does the
work. Its parent heals what the child leaves if it is killed. Another process,
"agent disk DIR", is the file system over a node's data for disk faults, and
"capsize-keeper" is the ancestor of all processes of a node. "agent shared" serves all local nodes
of a search. In a container, "agent host" replaces sshd, and "agent idle [DURATION]" is the first
process: it exits when "agent host" has not run for that long. "agent pack DIR" and
"agent overwrite FILE TEXT" replace tar and a shell there.

  --help     print this text
  --version  print the version of the protocol
`

// exitUsage is the exit status for wrong usage, as in the checker.
const exitUsage = 64

// Main runs the agent and returns its exit status.
func Main(args []string) int {
	log.SetFlags(log.Ltime | log.Lmicroseconds)
	log.SetPrefix("capsize agent: ")
	if len(args) == 1 && args[0] == "--help" {
		fmt.Print(help)
		return 0
	}
	if len(args) == 1 && args[0] == "--version" {
		fmt.Printf("capsize agent, protocol version %d\n", agent.Version)
		return 0
	}
	if command := commandOf(args); command != nil {
		if err := command(); err != nil {
			log.Print(err)
			return 1
		}
		return 0
	}
	mounts := len(args) > 0 && args[len(args)-1] == userns.Argument
	if mounts {
		args = args[:len(args)-1]
	}
	isShared := len(args) == 1 && args[0] == agent.SharedCommand
	if len(args) > 0 && !isShared {
		fmt.Fprintf(os.Stderr, "capsize agent: unknown argument %q\n\n%s", args[0], help)
		return exitUsage
	}
	if term.IsTerminal(int(os.Stdin.Fd())) {
		fmt.Fprintf(os.Stderr, "capsize agent: standard input is a terminal: only the checker can run the agent\n\n%s", help)
		return exitUsage
	}
	// A broken pipe must not kill the agent before it has healed its faults. Because the signal is
	// caught, the write returns an error instead, with which Serve ends. The signal itself is no
	// reason to exit: a link proxy's write to a killed node raises it, too. If it were ignored, the
	// processes that the agent starts would ignore it as well; so it is caught, and never read.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGHUP, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	if os.Getenv(workerVariable) == "" {
		return runGuardian(ctx, args, mounts)
	}
	_ = os.Unsetenv(workerVariable) // the agent's child processes must not inherit it
	if err := work(ctx, isShared); err != nil {
		log.Print(err)
		return 1
	}
	return 0
}

func work(ctx context.Context, isShared bool) error {
	if isShared {
		return agent.ServeShared(ctx, os.Stdin, agent.Notes())
	}
	return agent.Serve(ctx, os.Stdin, os.Stdout, agent.Notes())
}

// commandOf returns the command that the arguments select; nil if they select none.
func commandOf(args []string) func() error {
	switch {
	case len(args) >= 2 && args[0] == agent.DiskCommand:
		return func() error { return agent.ServeDisk(args[1], args[2:]...) }
	case len(args) == 1 && args[0] == hostCommand:
		return func() error { return serveSSH(os.Stdin, os.Stdout) }
	case len(args) == 2 && args[0] == packCommand:
		return func() error { return pack(os.Stdout, args[1]) }
	case len(args) == 3 && args[0] == overwriteCommand:
		return func() error { return overwrite(args[1], args[2]) }
	case len(args) == 1 && args[0] == idleCommand:
		return commandOf([]string{idleCommand, "0"})
	case len(args) == 2 && args[0] == idleCommand:
		if limit, err := time.ParseDuration(args[1]); err == nil {
			return func() error {
				ignoreChildren()
				return idle(limit)
			}
		}
	}
	return nil
}

// workerVariable marks the child process, which does the work.
const workerVariable = "CAPSIZE_AGENT_WORKER"

// runGuardian runs this program again as the worker. One that mounts gets a user namespace.
func runGuardian(ctx context.Context, args []string, mounts bool) int {
	argv, err := self.Argv(args...)
	if err != nil {
		log.Print(err)
		return 1
	}
	worker := exec.Command(argv[0], argv[1:]...)
	worker.Args[0] = os.Args[0]
	worker.Env = append(os.Environ(), workerVariable+"=1")
	if mounts {
		worker.SysProcAttr = userns.Attributes()
	}
	status, err := agent.Guard(ctx, worker)
	if err != nil {
		log.Printf("heal after the worker's exit: %v", err)
		return max(status, 1)
	}
	return status
}
