package compat

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/simulation"
)

// forgetful is a store that fails every seed, so that the seed's plan is saved.
type forgetful struct{}

func (forgetful) Close() error { return nil }

func (forgetful) Get(context.Context, string) (histories.Reply, error) { return histories.Reply{}, nil }

func (forgetful) Put(context.Context, string, int64) (histories.Reply, error) {
	return histories.Reply{}, nil
}

func (forgetful) CompareAndSwap(context.Context, string, int64, int64) (histories.Reply, error) {
	return histories.Reply{}, &histories.Refusal{}
}

const zeroPlanVariable = "COMPAT_ZERO_PLAN"

func TestTheZeroPlan(t *testing.T) {
	if os.Getenv(zeroPlanVariable) == "" {
		t.Skip("another test runs this one")
	}
	simulation.Test(t, simulation.Plan{}, func(*simulation.Node) (simulation.Server, error) { return forgetful{}, nil })
}

var (
	numberOfSeeds = regexp.MustCompile(`\d+ of (\d+) seeds`)
	ofOneSeed     = regexp.MustCompile(`^simulation.Plan \.(seed|name|system|schedule) `)
)

// simulationDefaults returns what the zero plan of simulation.Test does. It reads that from the results of a search and
// of a later seed, because a seed could draw other values than the fields of the plan have.
func simulationDefaults(t *testing.T) []string {
	first, output := runZeroPlan(t, "")
	later, _ := runZeroPlan(t, "7")
	lines := slices.DeleteFunc(first, func(line string) bool { return ofOneSeed.MatchString(line) || !slices.Contains(later, line) })
	if match := numberOfSeeds.FindStringSubmatch(output); match != nil {
		lines = append(lines, fmt.Sprintf("simulation.Plan .seeds is %q", match[1]))
	}
	return lines
}

// runZeroPlan returns the values of the plan that a failed seed has saved, and the output of its test.
func runZeroPlan(t *testing.T, seed string) (values []string, output string) {
	dir := t.TempDir()
	command := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestTheZeroPlan$")
	command.Env = []string{
		zeroPlanVariable + "=1", "TMPDIR=" + dir, "CAPSIZE_SEED=" + seed, "CAPSIZE_SHRINK=0", "CAPSIZE_OVERLAY=0", "GOMAXPROCS=1",
	}
	out, _ := command.CombinedOutput() // it fails
	plans, _ := filepath.Glob(filepath.Join(dir, "*", "*", "*", "*", "*", "plan.yaml"))
	if len(plans) == 0 {
		t.Fatalf("no plan was saved:\n%s", out)
	}
	return valuesIn(t, "simulation.Plan", read(t, plans[0])), string(out)
}
