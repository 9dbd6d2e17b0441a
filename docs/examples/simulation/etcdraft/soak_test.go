//go:build soak

package store

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/simulation"
)

// TestSoak searches for a false alarm in many short seeds with frequent faults.
func TestSoak(t *testing.T) {
	simulation.Test(t, simulation.Plan{
		Seeds: 100_000, TimeLimit: 10 * time.Second, Rate: 10, NemesisInterval: 2 * time.Second,
		Nemesis: []string{"partition", "pause", "kill", "packet", "power-failure", "clock"},
	}, open)
}
