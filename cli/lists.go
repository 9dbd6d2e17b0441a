package cli

import (
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/run/plankey"
	"github.com/capsize-raft/capsize/reports"
)

// aboutSystems describes the built-in systems. One that another program has registered is listed by its name alone.
var aboutSystems = map[string]string{
	"command":        "your own system: name its system file instead, --system mine.yaml",
	"dragonboat":     "a small store on the library lni/dragonboat, in any release",
	"etcd":           "etcd, as installed or in any release",
	"etcd-raft":      "a small store on the library etcd-io/raft, in any release",
	"example":        "an adapter in Go to copy, for the program in --node-binary",
	"hashicorp-raft": "a small store on the library hashicorp/raft, in any release",
	"maelstrom":      "the program in --node-binary, which speaks Maelstrom's protocol",
	"nats":           "a key-value bucket of NATS JetStream, v2.10.17 or later",
	"ovsdb":          "Open vSwitch's clustered database, as installed",
	"ovsdb-plain":    "the same, with writes that may be applied twice",
	"raftnode":       "Capsize's reference node (default)",
	"redis-sentinel": "Redis with Sentinel, as installed, which loses writes by design",
	"rqlite":         "rqlite, in any release of version 8",
	"zookeeper":      "ZooKeeper, as installed",
}

// aboutWorkloads says what the clients of the built-in workloads do.
var aboutWorkloads = map[string]string{
	"bank":                  "transfer between accounts in transactions",
	"broadcast":             "spread messages to all nodes (Maelstrom)",
	"contention":            "compete for one register by compare-and-swap",
	"counter":               "add to counters and read them",
	"echo":                  "send messages that the node returns (Maelstrom)",
	"g-counter":             "add to an eventually consistent counter (Maelstrom)",
	"g-set":                 "add to an eventually consistent set (Maelstrom)",
	"kafka":                 "append to logs, poll them, commit offsets (Maelstrom)",
	"list-append":           "append to lists and read them",
	"list-transactions":     "append to lists and read them in transactions",
	"local-reads":           "as register, with reads of a node's local state",
	"application":           "send an application's own requests (system file)",
	"pairs":                 "read back an application's changes (system file)",
	"plain-lock":            "acquire, renew and release locks (system file)",
	"lock":                  "acquire a lock and write what it protects",
	"members-register":      "as register, and move on from nodes that were removed",
	"pn-counter":            "as g-counter, and subtract too (Maelstrom)",
	"queue":                 "enqueue and dequeue",
	"ranges":                "put, delete and read ranges of keys",
	"register":              "read, write and compare-and-swap registers (default)",
	"register-transactions": "read and write registers in transactions",
	"set":                   "add to sets and read them",
	"stale-reads":           "as register, and some reads may be stale",
	"unique-ids":            "request identifiers, which must differ",
	"watch":                 "change keys and watch the changes",
}

func newSystems() *cobra.Command {
	return &cobra.Command{
		Use: "systems", Short: "List the built-in systems", Args: cobra.NoArgs, SuggestFor: []string{"list"},
		RunE: func(cmd *cobra.Command, _ []string) error {
			about := func(name string) string { return aboutSystems[name] }
			return printWrapped(cmd.OutOrStdout(), twoColumns("SYSTEM", "WHAT IT IS", harness.Systems(), about))
		},
	}
}

func newWorkloads() *cobra.Command {
	cmd := &cobra.Command{
		Use: "workloads", Short: "List the workloads", Args: cobra.NoArgs, SuggestFor: []string{"list"},
		Long: `List all workloads, or with --system those that this system supports. A
workload with the mark (Maelstrom) is for programs that speak that protocol, and
one with (system file) needs its requests in such a file.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			plan, from, err := configure(cmd)
			if err != nil {
				return err
			}
			names := harness.Workloads()
			if slices.ContainsFunc(plankey.Names(plankey.In(plankey.SystemGroup)...), cmd.Flags().Changed) {
				names = slices.DeleteFunc(names, func(name string) bool {
					plan.Workload = name
					plan.Consistency = ""
					invalid := checkWorkload(&plan)
					if wrong, ok := errors.AsType[*harness.UsageError](invalid); !ok || wrong.Key != "workload" {
						err = invalid
					}
					return invalid != nil
				})
			}
			if err != nil {
				return from.withOrigin(err)
			}
			about := func(name string) string { return aboutWorkloads[name] }
			return printWrapped(cmd.OutOrStdout(), twoColumns("WORKLOAD", "WHAT THE CLIENTS DO", names, about))
		},
	}
	addPlanFlags(cmd)
	showOnly(cmd, plankey.System)
	refuseAlways(cmd, plankey.Except(plankey.In(plankey.SystemGroup)...)...)
	cmd.Flags().Lookup("config").Hidden = true
	cmd.Flags().Lookup("system").DefValue = ""
	return cmd
}

// twoColumns returns names and their descriptions in two columns, below their headings.
func twoColumns(nameHeading, aboutHeading string, names []string, about func(name string) string) string {
	rows := [][]string{{nameHeading, aboutHeading}}
	for _, name := range names {
		rows = append(rows, []string{name, about(name)})
	}
	return reports.Table(rows)
}
