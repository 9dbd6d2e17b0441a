package cli

import (
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/reports"
)

// purpose leads from what a user wants to a command line, which lacks the name of the program.
type purpose struct{ goal, command string }

// purposes is the table with which the help begins.
var purposes = []purpose{
	{"see a test of the reference Raft", "run"},
	{"test a lab of MIT's 6.5840", "lab DIRECTORY"},
	{"describe your own system", "init mine.yaml"},
	{"check that description", "conform --system mine.yaml"},
	{"test each rule of Raft", "rules --system mine.yaml"},
	{"run one test with your faults", "run --system mine.yaml"},
	{"search for bugs", "explore --system mine.yaml"},
	{"search in virtual time", "simulate --system mine.yaml"},
	{"search, and learn what is new", "nightly --search --system mine.yaml"},
	{"compare systems", "compare mine.yaml etcd-raft"},
	{"watch tests, and browse reports", "serve"},
	{"repeat a failure", "run --config runs/latest/plan.yaml"},
	{"make a failed test smaller", "shrink"},
	{"find the commit of a failure", "bisect --good COMMIT"},
	{"keep a failure as a test", "regress --save runs/latest NAME"},
	{"check another tool's history", "check FILE"},
}

// purposeTable returns the purposes for the help.
func purposeTable() string {
	rows := [][]string{{"  TO", "RUN"}}
	for _, p := range purposes {
		rows = append(rows, []string{"  " + p.goal, "checker " + p.command})
	}
	return reports.Table(rows)
}

// hasPurpose reports whether the table leads to a command.
func hasPurpose(name string) bool {
	return slices.ContainsFunc(purposes, func(p purpose) bool { return strings.Fields(p.command)[0] == name })
}
