package maelstrom

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// flagNames have Capsize's name of each flag with a value that Arguments reads.
var flagNames = map[string]string{
	"-w": "--workload", "--workload": "--workload",
	"--node-count": "--nodes", "--nodes": "--nodes",
	"--bin": "--node-binary", "--time-limit": "--time-limit", "--concurrency": "--concurrency", "--rate": "--rate",
	"--system": "--system", "--node-args": "--node-args",
	"--consistency-models": "--consistency", "--nemesis-interval": "--nemesis-interval",
	"--key-count": "--keys", "--max-writes-per-key": "--ops-per-key",
	"--latency": "--link-delay", "--latency-dist": "", "--topology": "--settings", "--availability": "--settings",
}

// logFlags have no value, and ask for what every run records.
var logFlags = map[string]string{
	"--log-stderr":   "the logs of the nodes are not printed, but kept in nodes/NODE/db.log of the run directory",
	"--log-net-send": "the messages are not printed, but kept in nodes/NODE/messages.jsonl of the run directory",
	"--log-net-recv": "the messages are not printed, but kept in nodes/NODE/messages.jsonl of the run directory",
}

// workloadNames have Capsize's names of Maelstrom's workloads, where they differ.
var workloadNames = map[string]string{
	"lin-kv": "register", "txn-list-append": "list-transactions", "txn-rw-register": "register-transactions",
}

// Instead returns what replaces a flag of Maelstrom that [Arguments] has not translated; "" for any other flag.
func Instead(flag string) string {
	return map[string]string{
		"latency":        "use --link-delay, such as --link-delay 10ms",
		"latency-dist":   "want constant, uniform or exponential, together with --system maelstrom",
		"max-txn-length": "omit it; the workload chooses the length of each transaction",
		"test-count":     "use checker explore with --budget, such as --budget 10m, which runs tests until one fails",
	}[flag]
}

// IsMaelstromCommandLine reports whether a command line with --system maelstrom was written for Maelstrom, because it
// has a flag that only Maelstrom has, such as --bin. Maelstrom injects no faults unless it is asked to.
func IsMaelstromCommandLine(args []string) bool { return translate(args, 1).isMaelstroms }

// Arguments translates Maelstrom's flags and workloads in a command line with --system maelstrom to Capsize's. Any
// other command line remains the same. If the command line has no number of nodes, it is nodes.
func Arguments(args []string, nodes int) []string { return translate(args, nodes).args }

// Differences says where the result of [Arguments] does not do what the command line does in Maelstrom.
func Differences(args []string) []string { return translate(args, 1).differences }

// translation is a command line with Capsize's flags.
type translation struct {
	args         []string
	differences  []string
	isMaelstroms bool
}

// argument is a flag with its value, or any other word, which has no name.
type argument struct{ name, value string }

// split joins the flags of flagNames with their values.
func split(args []string) (all []argument) {
	for i := 0; i < len(args); i++ {
		name, value, joined := strings.Cut(args[i], "=")
		switch _, known := flagNames[name]; {
		case known && joined:
			all = append(all, argument{name, value})
		case known && i+1 < len(args):
			i++
			all = append(all, argument{name, args[i]})
		default:
			all = append(all, argument{value: args[i]})
		}
	}
	return all
}

func translate(args []string, nodes int) translation {
	all := split(args)
	var t translation
	var system string
	for _, a := range all {
		if a.name == "--system" {
			system = a.value
		}
		if n, is := countNodes(a); is {
			nodes = n
		}
		isOnlyMaelstroms := a.name != flagNames[a.name] || a.name == "" && logFlags[a.value] != ""
		t.isMaelstroms = t.isMaelstroms || isOnlyMaelstroms
	}
	if system != "maelstrom" {
		return translation{args: args}
	}
	for _, a := range all {
		t.add(a, nodes)
	}
	t.differences = slices.Compact(t.differences)
	return t
}

// countNodes returns the number of nodes that an argument states, or whose names it lists.
func countNodes(a argument) (nodes int, is bool) {
	if flagNames[a.name] != "--nodes" {
		return 0, false
	}
	if n, err := strconv.Atoi(a.value); err == nil {
		return n, true
	}
	names := strings.FieldsFunc(a.value, func(r rune) bool { return r == ',' || r == ' ' })
	return len(names), a.name == "--nodes" && len(names) > 0 && names[0][0] > '9' // 3x is a mistyped number
}

// add translates an argument. A value that Maelstrom would not accept remains, so that the error names it.
func (t *translation) add(a argument, nodes int) {
	value := a.value
	count, perNode := strings.CutSuffix(value, "n")
	number, err := strconv.ParseFloat(count, 64)
	isNumber := err == nil && !perNode
	switch a.name {
	case "":
		if logFlags[value] == "" {
			t.args = append(t.args, value)
		} else {
			t.differences = append(t.differences, logFlags[value])
		}
		return
	case "--latency-dist":
		t.addDistribution(value)
		return
	case "-w", "--workload":
		if workloadNames[value] != "" {
			value = workloadNames[value]
		}
	case "--nodes":
		if n, is := countNodes(a); is && value[0] > '9' {
			value = strconv.Itoa(n)
			t.differences = append(t.differences, "--nodes only counts the names; the programs are called n0, n1 and so on")
		}
	case "--time-limit", "--nemesis-interval":
		if isNumber {
			value += "s"
		}
	case "--latency":
		if isNumber {
			value += "ms"
		}
	case "--concurrency":
		if err == nil && perNode {
			value = fmt.Sprint(number * float64(nodes))
		}
	case "--rate":
		if isNumber && number == 0 && t.isMaelstroms {
			t.differences = append(t.differences, "--rate 0 means no limit, and not that there are no requests")
		}
	case "--topology", "--availability":
		value = strings.TrimPrefix(a.name, "--") + "=" + value
	}
	t.args = append(t.args, flagNames[a.name]+"="+value)
}

func (t *translation) addDistribution(name string) {
	switch name {
	case "constant":
	case "uniform", "exponential":
		t.differences = append(t.differences, "every message between nodes has the mean delay of --latency, although "+
			"--latency-dist is "+name)
	default:
		t.args = append(t.args, "--latency-dist="+name)
	}
}
