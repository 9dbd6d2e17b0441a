package maelstrom

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// flagNames have Capsize's name of each flag that Arguments reads. All have a value.
var flagNames = map[string]string{
	"-w": "--workload", "--workload": "--workload",
	"--node-count": "--nodes", "--nodes": "--nodes",
	"--bin": "--node-binary", "--time-limit": "--time-limit", "--concurrency": "--concurrency",
	"--system": "--system", "--node-args": "--node-args",
	"--consistency-models": "--consistency", "--nemesis-interval": "--nemesis-interval",
	"--key-count": "--keys", "--max-writes-per-key": "--ops-per-key",
}

// workloadNames have Capsize's names of Maelstrom's workloads, where they differ.
var workloadNames = map[string]string{
	"lin-kv": "register", "txn-list-append": "list-transactions", "txn-rw-register": "register-transactions",
}

// Instead returns what replaces a flag of Maelstrom that has no counterpart; "" for any other flag.
func Instead(flag string) string {
	return map[string]string{
		"availability": "omit it; the summary has the outcomes of the operations",
		"latency":      "omit it, or use the fault packet on --cluster netns or docker",
		"latency-dist": "omit it, or use the fault packet on --cluster netns or docker",
		"topology":     "omit it; the nodes get a grid",
		"log-stderr":   "omit it; the run directory has the logs of all nodes",
		"log-net-send": "omit it; the run directory has the messages of all nodes",
		"log-net-recv": "omit it; the run directory has the messages of all nodes",
	}[flag]
}

// IsMaelstromCommandLine reports whether a command line with --system maelstrom was written for Maelstrom, because it
// has a flag that only Maelstrom has, such as --bin. Maelstrom injects no faults unless it is asked to.
func IsMaelstromCommandLine(args []string) bool {
	translated := Arguments(args, 1)
	return slices.Contains(translated, "--system=maelstrom") && slices.ContainsFunc(args, func(arg string) bool {
		name, _, _ := strings.Cut(arg, "=")
		return flagNames[name] != "" && flagNames[name] != name && !slices.Contains(translated, "--node-args="+arg)
	})
}

// Arguments translates Maelstrom's flags and workloads in a command line with --system maelstrom to Capsize's. Any
// other command line remains the same. If the command line has no number of nodes, it is nodes.
func Arguments(args []string, nodes int) []string {
	var system string
	var translated []string
	for i := 0; i < len(args); i++ {
		name, value, joined := strings.Cut(args[i], "=")
		ours, known := flagNames[name]
		if !known || !joined && i+1 == len(args) {
			translated = append(translated, args[i])
			continue
		}
		if !joined {
			i++
			value = args[i]
		}
		switch ours {
		case "--system":
			system = value
		case "--nodes":
			if n, err := strconv.Atoi(value); err == nil {
				nodes = n
			}
		}
		translated = append(translated, ours+"="+value)
	}
	if system != "maelstrom" {
		return args
	}
	for i, arg := range translated {
		name, value, _ := strings.Cut(arg, "=")
		count, perNode := strings.CutSuffix(value, "n")
		number, err := strconv.Atoi(count)
		switch {
		case name == "--workload" && workloadNames[value] != "":
			translated[i] = name + "=" + workloadNames[value]
		case (name == "--time-limit" || name == "--nemesis-interval") && err == nil && !perNode:
			translated[i] = arg + "s"
		case name == "--concurrency" && err == nil && perNode:
			translated[i] = fmt.Sprintf("%s=%d", name, number*nodes)
		}
	}
	return translated
}
