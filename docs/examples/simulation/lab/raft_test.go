package raft

import (
	"testing"
	"time"

	"github.com/capsize-raft/capsize/simulation"
	"github.com/capsize-raft/capsize/simulation/lab"
)

func TestRules(t *testing.T) {
	skipIfShort(t)
	simulation.Test(t, simulation.Plan{Rules: true, Election: time.Second}, open)
}

func TestARuleFindsThatNothingIsPersisted(t *testing.T) {
	skipIfShort(t)
	plan := simulation.Plan{Rules: true, Election: time.Second, Expect: "linearizability"}
	simulation.Test(t, plan, func(n *simulation.Node) (simulation.Server, error) {
		lab.NewPersister(n).Save(nil, nil)
		return open(n)
	})
}

func skipIfShort(t *testing.T) {
	if testing.Short() {
		t.Skip("slow: it builds the test again")
	}
}
