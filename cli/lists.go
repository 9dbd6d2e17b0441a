package cli

import (
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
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
	"application":           "Clients send the application's own changes and reads, which its system file lists.",
	"bank":                  "Clients transfer money between accounts in transactions.",
	"broadcast":             "Clients spread messages to all of Maelstrom's nodes.",
	"contention":            "Clients compete for one register by compare-and-swap.",
	"counter":               "Clients add to counters and read them.",
	"echo":                  "Clients send messages that Maelstrom's nodes return.",
	"g-counter":             "Clients add to an eventually consistent counter of Maelstrom's nodes.",
	"g-set":                 "Clients add to an eventually consistent set of Maelstrom's nodes.",
	"kafka":                 "Clients append to logs of Maelstrom's nodes, poll them and commit offsets.",
	"list-append":           "Clients append to lists and read them.",
	"list-transactions":     "Clients append to lists and read them in transactions.",
	"local-reads":           "Clients use registers, and read a node's local state, which must be current.",
	"lock":                  "Clients acquire a lock, and write what it protects only while they hold it.",
	"members-register":      "Clients use registers, and switch to another node when their node is removed.",
	"model":                 "Clients send the requests that the system file's model chooses and judges.",
	"pairs":                 "Clients read back the changes that the system file lists.",
	"plain-lock":            "Clients acquire, renew and release the locks of a system file.",
	"pn-counter":            "Clients add to and subtract from an eventually consistent counter of Maelstrom's nodes.",
	"queue":                 "Clients enqueue and dequeue.",
	"ranges":                "Clients put, delete and read ranges of keys.",
	"register":              "Clients read, write and compare-and-swap registers. This is the default.",
	"register-transactions": "Clients read and write registers in transactions.",
	"set":                   "Clients add to sets and read them.",
	"stale-reads":           "Clients use registers, and some reads may return old, committed values.",
	"unique-ids":            "Clients request identifiers, which must differ.",
	"watch":                 "Half of the clients change keys, and half watch the changes.",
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
		Long: `List all workloads, or with --system those that this system supports.
docs/checkers.md says how each one is judged.`,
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
			return printWrapped(cmd.OutOrStdout(), twoColumns("WORKLOAD", "WHAT HAPPENS", names, about))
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
