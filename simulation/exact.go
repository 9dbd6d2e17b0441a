//go:build !wasip1

package simulation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"time"
)

// runner returns the runner for the shares of a plan. In the machine one run of a seed is enough.
func (m *machine) runner(whole *Plan) runner {
	return func(ctx context.Context, s share, each func(message)) (last message) {
		plan, seed, err := whole.at(s.Seed)
		if err != nil {
			return message{Failure: err.Error()}
		}
		for run := 0; run < s.Runs && ctx.Err() == nil && last.Failure == ""; run, seed = run+s.Each, seed+s.Step {
			last = message{Seed: seed, Runs: 1, Faults: plan.schedule(seed).Steps}
			switch one, output, err := m.play(ctx, plan, seed); {
			case errors.Is(err, errStalled):
				return stall(m.t, plan, last, err.Error())
			case err == nil:
				last = s.message(m.t, plan, one)
			case ctx.Err() == nil:
				if last = crash(m.t, plan, last, err, output); s.Report {
					last.Failure += saveOutput(m.t, output)
				}
				return last
			}
			each(last)
		}
		return last
	}
}

// never is the value of CAPSIZE_EXACT and CAPSIZE_OVERLAY that turns them off.
const never = "0"

// exactly returns the same search as WebAssembly.
func (s *searching) exactly() (*searching, error) {
	ctx, cancel := s.until(0)
	defer cancel()
	m, err := newMachine(ctx, s)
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
		return native, fmt.Errorf("none of %d seeds failed as WebAssembly; %s=10m tries more", exact.tally.Tests(),
			shrinkVariable)
	case again.Checker != native.Checker || panicOf(again) != panicOf(native.message):
		return native, fmt.Errorf("the test does not run as WebAssembly: %s", cmp.Or(panicOf(again), again.Why))
	}
	return exact.shrink(failed{&plan, again}), nil
}

// panicLine matches the cause of a crash up to its first number, which differs from seed to seed.
var panicLine = regexp.MustCompile(`(?m)^(panic|fatal error): [^\n\d]*`)

// panicOf returns why a process ended. A test can also crash for what WebAssembly lacks, such as a real directory.
func panicOf(m message) string { return panicLine.FindString(m.Failure) }
