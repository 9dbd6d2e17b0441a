//go:build !wasip1

package simulation

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tetratelabs/wazero"
	"github.com/tetratelabs/wazero/experimental"
	"github.com/tetratelabs/wazero/imports/wasi_snapshot_preview1"
	"github.com/tetratelabs/wazero/sys"
)

// machine runs the test as WebAssembly. Its clock is virtual and its random numbers follow from the seed, so a seed
// repeats exactly: also the order of goroutines, which is that of Go's runtime on one processor.
type machine struct {
	t       *testing.T
	runtime wazero.Runtime
	program wazero.CompiledModule
	test    string
	call    string
}

// newMachine builds the package of the test, which is in the working directory.
func newMachine(ctx context.Context, t *testing.T, call string) (*machine, error) {
	file := filepath.Join(t.TempDir(), "test.wasm")
	build := exec.CommandContext(ctx, "go", "test", "-c", "-trimpath", "-vet=off", "-o", file, ".")
	build.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm")
	if out, err := build.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("build the test as WebAssembly: %w\n%s", err, excerpt(string(out)))
	}
	program, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	m := &machine{t: t, runtime: wazero.NewRuntime(ctx), test: pattern(t), call: call}
	t.Cleanup(func() { _ = m.runtime.Close(context.Background()) }) // it has only memory
	if _, err := wasi_snapshot_preview1.Instantiate(ctx, m.runtime); err != nil {
		return nil, err
	}
	m.program, err = m.runtime.CompileModule(experimental.WithCompilationWorkers(ctx, runtime.NumCPU()), program)
	return m, err
}

// epoch is the start of the virtual clock in Unix nanoseconds. Any time will do that is the same each time.
const epoch = 1_000_000_000_000_000_000

// play runs a seed of a plan.
func (m *machine) play(ctx context.Context, plan *Plan, seed uint64) (*outcome, error) {
	var now atomic.Int64 // each look at the clock takes a nanosecond, or a loop that waits for the time would not end
	var output bytes.Buffer
	var key [32]byte
	copy(key[:], fmt.Sprint(seed))
	config := wazero.NewModuleConfig().WithName("").WithStdout(&output).WithStderr(&output).
		WithArgs("test", "-test.run="+m.test, "-test.timeout=0", fmt.Sprintf("-test.short=%t", testing.Short())).
		WithEnv(seedVariable, plan.textOf(seed)).WithEnv(callVariable, m.call).
		WithRandSource(rand.NewChaCha8(key)).
		WithNanotime(func() int64 { return now.Add(1) }, sys.ClockResolution(1)).
		WithWalltime(func() (int64, int32) {
			at := epoch + now.Add(1)
			return at / 1e9, int32(at % 1e9)
		}, sys.ClockResolution(1)).
		WithNanosleep(func(ns int64) { now.Add(max(0, ns)) })
	instance, err := m.runtime.InstantiateModule(ctx, m.program, config)
	if instance != nil {
		_ = instance.Close(ctx) // it has only memory
	}
	if exit := new(sys.ExitError); errors.As(err, &exit) && exit.ExitCode() == 0 {
		err = nil
	}
	_, text, found := strings.Cut(output.String(), "\n"+outcomePrefix)
	if !found {
		return nil, fmt.Errorf("%w\n%s", cmp.Or(err, errors.New("no result")), excerpt(output.String()))
	}
	one := new(outcome)
	return one, json.NewDecoder(strings.NewReader(text)).Decode(one)
}

// runner returns the runner for the shares of a plan. In the machine one run of a seed is enough.
func (m *machine) runner(whole *Plan) runner {
	return func(ctx context.Context, s share, each func(message)) (last message) {
		plan, seed, err := whole.at(s.Seed)
		if err != nil {
			return message{Failure: err.Error()}
		}
		for run := 0; run < s.Runs && ctx.Err() == nil && last.Failure == ""; run, seed = run+s.Each, seed+s.Step {
			one, err := m.play(ctx, plan, seed)
			if err != nil {
				return crash(m.t, plan, message{Seed: seed, Runs: 1, Faults: plan.schedule(seed).Steps}, err, "")
			}
			last = s.message(m.t, plan, one)
			each(last)
		}
		return last
	}
}

// never is the value of CAPSIZE_EXACT that turns WebAssembly off.
const never = "0"

// exactly returns the same search as WebAssembly.
func (s *searching) exactly() (*searching, error) {
	ctx, cancel := s.until(0)
	defer cancel()
	m, err := newMachine(ctx, s.t, s.call)
	if err != nil {
		return nil, err
	}
	plan := *s.plan
	plan.exact = true
	return &searching{
		t: s.t, plan: &plan, call: s.call, run: m.runner(&plan), shrinkBudget: s.shrinkBudget, began: time.Now(),
	}, nil
}

// seedsAgain is the number of seeds in which a native failure must come back as WebAssembly.
const seedsAgain = 1000

// findAgain returns the smallest test that fails as WebAssembly like a native one. With an error it returns the native
// one.
func (s *searching) findAgain(native failed) (failed, error) {
	exact, err := s.exactly()
	if err != nil {
		return native, err
	}
	ctx, cancel := s.until(s.shrinkBudget)
	defer cancel()
	plan, want := *native.plan, wanted{Checker: native.Checker, Report: true}
	plan.exact, plan.Seeds = true, seedsAgain
	again := exact.attempt(ctx, &plan, native.Seed, 1, 1, want)
	if again.Failure == "" {
		again = exact.sweep(ctx, &plan, want)
	}
	switch {
	case again.Failure == "":
		return native, fmt.Errorf("none of %d seeds failed as WebAssembly; %s=10m tries more", exact.tried, shrinkVariable)
	case again.Checker != native.Checker || panicOf(again) != panicOf(native.message):
		return native, fmt.Errorf("the test does not run as WebAssembly: %s", cmp.Or(panicOf(again), again.Why))
	}
	return exact.shrink(failed{&plan, again}), nil
}

// panicLine matches the cause of a crash up to its first number, which differs from seed to seed.
var panicLine = regexp.MustCompile(`(?m)^(panic|fatal error): [^\n\d]*`)

// panicOf returns why a process ended. A test can also crash for what WebAssembly lacks, such as a real directory.
func panicOf(m message) string { return panicLine.FindString(m.Failure) }
