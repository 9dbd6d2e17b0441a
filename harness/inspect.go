package harness

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/lockstep/job"
)

// errInspected ends a run whose node was handed to a debugger.
var errInspected = errors.New("the run was ended for a debugger")

// Inspect repeats a plan under the supervisor until the virtual wall clock shows a time. Then it stops all threads, and
// runs a command with the terminal, such as gdb -p, to which it adds the process ID of a node. The node cannot continue
// afterwards, and no run directory remains.
func Inspect(ctx context.Context, plan Plan, at time.Time, node string, command []string) error {
	if !isSupervised(&plan) {
		return &UsageError{Reason: "only a program that runs under the supervisor can be stopped at a given time"}
	}
	p, planned, err := RunOptions{}.prepare(plan)
	if err != nil {
		return err
	}
	if err := oneOf("node", node, p.NodeNames()); err != nil {
		return err
	}
	defer secrets.BeginRun()()
	o := RunOptions{Out: os.Stderr}
	defer o.inSession()()
	return o.withTemporaryRun(*p, func(r *run) error {
		r.inspection = &job.Inspection{At: at, Directory: filepath.Join(job.Root, hostsName, node), Command: command}
		switch err := (supervisedTime{}).execute(ctx, r, planned); {
		case errors.Is(err, errInspected):
			return nil
		case err != nil:
			return err
		}
		return errors.New("the test has ended before that time")
	})
}
