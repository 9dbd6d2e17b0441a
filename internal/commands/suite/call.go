package suite

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/base/child"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
)

// Call is a command of the checker in a process of its own, which ends with this one. The end of its context interrupts
// it, as Ctrl-C does.
type Call struct {
	Checker string
	// Args begins with the name of the command.
	Args []string
	// Files has a function for each flag whose value is a temporary file, such as "config". The function writes it.
	Files map[string]func(path string) error
	// Dir and Env are those of this process if they are empty.
	Dir string
	Env []string
	// Grace is how long the command may take after an interruption, until it is killed.
	Grace time.Duration
	// Say gets the lines of progress of [Ask]. It may be nil.
	Say func(line string)
}

// maxTail is how many bytes of its output are reported if a command has no result.
const maxTail = 2000

// Show runs the command, and writes all that it prints to out. A status other than 0 is an exec.ExitError.
func (c Call) Show(ctx context.Context, out io.Writer) error {
	_, err := c.run(ctx, out, out)
	return err
}

// Ask runs a command with --json, and returns the result that it prints. If the command prints several values, isResult
// gets each one at once, and says whether it is the result. It is nil for other commands.
func Ask[T any](ctx context.Context, c Call, isResult func(*T) bool) (last *T, err error) {
	printed, stdout := io.Pipe()
	var reading sync.WaitGroup
	reading.Go(func() {
		values := json.NewDecoder(printed)
		for value := new(T); values.Decode(value) == nil; value = new(T) {
			if isResult == nil || isResult(value) {
				last = value
			}
		}
		_, _ = io.Copy(io.Discard, printed) // so that the command is never blocked
	})
	output, exit := c.run(ctx, stdout, nil, "--json")
	_ = stdout.Close() // it returns nil
	reading.Wait()
	if last == nil {
		why := cmp.Or(errors.Join(exit, ctx.Err()), errors.New("exit status 0"))
		return nil, fmt.Errorf("checker %s returned no verdict (%w): %s", c.Args[0], why, strings.TrimSpace(output))
	}
	return last, nil
}

// run returns the end of the standard error if stderr is nil.
func (c Call) run(ctx context.Context, stdout, stderr io.Writer, flags ...string) (output string, err error) {
	work, err := scratch.New(os.TempDir(), "capsize-nightly-")
	if err != nil {
		return "", err
	}
	defer func() { _ = work.Remove() }() // checker clean removes what remains
	args := slices.Clone(c.Args)
	for _, flag := range slices.Sorted(maps.Keys(c.Files)) {
		path := filepath.Join(work.Path, flag)
		if err := c.Files[flag](path); err != nil {
			return "", fmt.Errorf("write the file of --%s: %w", flag, err)
		}
		args = append(args, "--"+flag, path)
	}
	return child.Run(ctx, child.Command{
		Path: c.Checker, Args: append(args, flags...), Dir: c.Dir, Env: c.Env, Stop: os.Interrupt, Grace: c.Grace,
		IsLeashed: true, Stdout: stdout, Stderr: stderr, EachLine: c.Say,
	}, maxTail)
}
