package schedule_test

import (
	"fmt"

	_ "github.com/capsize-raft/capsize/nemesis" // registers the faults
	. "github.com/capsize-raft/capsize/nemesis/schedule"
)

func names(n int) []string {
	nodes := make([]string, n)
	for i := range nodes {
		nodes[i] = fmt.Sprintf("n%d", i+1)
	}
	return nodes
}

func kindOf(kind string) map[string]string { return map[string]string{"kind": kind} }

func kindAnd(kind, name, value string) map[string]string {
	return map[string]string{"kind": kind, name: value}
}

func assumptionOf(about About, params Params) Assumption {
	if about.Beyond == nil {
		return Assumption{}
	}
	return about.Beyond(params)
}

// about returns the description of a built-in fault.
func about(name string) About {
	fault, _ := Named(name)
	return fault.About()
}
