package simulation

import (
	"encoding/json"
	"fmt"
	"os"
	"testing"
)

// watch leaves the watching to the native process, which reads an empty line for each beat.
func watch() (beat, stop func()) { return func() { fmt.Println() }, func() {} }

// search runs the seed that the native process names, and prints the outcome for it.
func search(t *testing.T, plan *Plan, start func(*Node) (Server, error)) {
	t.Helper()
	if callOf(t) != os.Getenv(callVariable) {
		return
	}
	plan, seed, err := plan.at(os.Getenv(seedVariable))
	if err != nil {
		t.Fatalf("%v; natively, %s=1 runs this program", err, exactVariable)
	}
	out, err := json.Marshal(play(t, plan, seed, start))
	if err != nil {
		t.Fatal(err)
	}
	fmt.Printf("\n%s%s\n", outcomePrefix, out)
}

// Fuzz skips the test.
func Fuzz(f *testing.F, _ Plan, _ func(n *Node) (Server, error)) {
	f.Skip("only a native process is fuzzed")
}
