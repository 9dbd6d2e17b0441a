//go:build !wasip1

package simulation

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/experimental"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"
	"github.com/tetratelabs/wazero/sys"

	"github.com/capsize-raft/capsize/internal/base/overlay"
)

// machine runs the test as WebAssembly. Its clock is virtual and its random numbers follow from the seed, so a seed
// repeats exactly: also the order of goroutines, which is that of Go's runtime on one processor.
//
// Nothing can interrupt WebAssembly without slowing it down, so it runs in children, each for many seeds. A child gets
// a request for each seed, and reports the output and then a line that begins with endPrefix.
type machine struct {
	*searching
	file string
	idle chan *child
}

type request struct {
	Seed uint64
	Text string // as in CAPSIZE_SEED
}

const (
	endPrefix = "capsize-end "
	// silenceLimit is the real time for which a seed may print nothing, not even a beat.
	silenceLimit = 15 * time.Second
)

var errStalled = errors.New("virtual time stands still as WebAssembly, where Go does not preempt a busy loop")

// newMachine builds the test of a search, with the hooks if its workers have them.
func newMachine(ctx context.Context, s *searching) (*machine, error) {
	m := &machine{s, filepath.Join(s.t.TempDir(), "test.wasm"), make(chan *child, runtime.NumCPU())}
	build := overlay.Test{Dir: startDirectory, Output: m.file, Wasm: true, Progress: os.Stderr}
	if err := build.Build(ctx); err != nil {
		return nil, fmt.Errorf("build the test as WebAssembly: %s", excerpt(err.Error()))
	}
	s.t.Cleanup(func() {
		for len(m.idle) > 0 {
			discard(<-m.idle)
		}
	})
	c, err := m.take(ctx) // the first child compiles the program for all
	if err != nil {
		return nil, err
	}
	m.idle <- c
	return m, nil
}

// discard ends a child, and returns its own output.
func discard(c *child) string {
	c.kill()
	output, _ := c.end(true) // it was killed
	return output
}

// take returns a child that is ready for a request.
func (m *machine) take(ctx context.Context) (*child, error) {
	select {
	case c := <-m.idle:
		return c, nil
	default:
	}
	c, err := m.launch(share{Call: m.call, Machine: m.file})
	if err != nil {
		return nil, err
	}
	keep := context.AfterFunc(ctx, c.kill)
	if _, err := c.report.Read(make([]byte, 1)); !keep() || err != nil {
		return nil, fmt.Errorf("load the test as WebAssembly: %w\n%s", errors.Join(ctx.Err(), err), causeFirst(discard(c)))
	}
	return c, nil
}

// play runs a seed of a plan. When ctx ends, it waits for the next beat, so that a seed which hangs is an error.
func (m *machine) play(ctx context.Context, plan *Plan, seed uint64) (one *outcome, output string, err error) {
	c, err := m.take(ctx)
	if err != nil {
		return nil, "", err
	}
	silence := time.AfterFunc(silenceLimit, c.kill)
	defer silence.Stop()
	var printed strings.Builder
	err = json.NewEncoder(c.input).Encode(request{seed, plan.textOf(seed)})
	for lines := bufio.NewReader(c.report); err == nil; {
		var line string
		line, err = lines.ReadString('\n')
		switch {
		case !silence.Reset(silenceLimit) || c.overdue.Err() != nil:
			err = errStalled
		case ctx.Err() != nil:
			err = ctx.Err()
		case strings.HasPrefix(line, outcomePrefix):
			err = errors.Join(err, json.Unmarshal([]byte(line[len(outcomePrefix):]), &one))
		case strings.HasPrefix(line, endPrefix):
			select {
			case m.idle <- c:
			default:
				discard(c)
			}
			if one == nil {
				err = fmt.Errorf("no result: %s", strings.TrimSpace(line[len(endPrefix):]))
			}
			return one, printed.String(), err
		case line != "\n":
			printed.WriteString(line)
		}
	}
	return nil, printed.String() + discard(c), err
}

// epoch is the start of the virtual clock in Unix nanoseconds. Any time will do that is the same each time.
const epoch = 1_000_000_000_000_000_000

// serveMachine is the life of a child of a machine.
func serveMachine(ctx context.Context, s share, test string, report io.Writer) error {
	program, err := os.ReadFile(s.Machine)
	if err != nil {
		return err
	}
	cache, err := wazero.NewCompilationCacheWithDir(filepath.Dir(s.Machine))
	if err != nil {
		return err
	}
	engine := wazero.NewRuntimeWithConfig(ctx, wazero.NewRuntimeConfig().WithCompilationCache(cache))
	if _, err := wasi_snapshot_preview1.Instantiate(ctx, engine); err != nil {
		return err
	}
	compiled, err := engine.CompileModule(experimental.WithCompilationWorkers(ctx, runtime.NumCPU()), program)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(report)
	for requests := json.NewDecoder(os.Stdin); err == nil; {
		var r request
		if requests.Decode(&r) != nil {
			return nil // the search has ended
		}
		config := r.config().WithStdout(report).WithStderr(report).WithEnv(callVariable, s.Call).
			WithArgs(append([]string{"test"}, testArguments(test)...)...)
		instance, exit := engine.InstantiateModule(ctx, compiled, config)
		if instance != nil {
			_ = instance.Close(ctx) // it has only memory
		}
		why, _, _ := strings.Cut(fmt.Sprint(exit), "\n")
		_, err = fmt.Fprintf(report, "\n%s%s\n", endPrefix, why)
	}
	return err
}

// config returns the clock and the randomness of a seed.
func (r request) config() wazero.ModuleConfig {
	var now atomic.Int64 // each look at the clock takes a nanosecond, or a loop that waits for the time would not end
	var key [32]byte
	copy(key[:], fmt.Sprint(r.Seed))
	return wazero.NewModuleConfig().WithName("").WithEnv(seedVariable, r.Text).
		WithRandSource(rand.NewChaCha8(key)).
		WithNanotime(func() int64 { return now.Add(1) }, sys.ClockResolution(1)).
		WithWalltime(func() (int64, int32) {
			at := epoch + now.Add(1)
			return at / 1e9, int32(at % 1e9)
		}, sys.ClockResolution(1)).
		WithNanosleep(func(ns int64) { now.Add(max(0, ns)) })
}
