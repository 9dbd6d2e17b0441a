package cli

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/checkers/tracefile"
)

func newTrace() *cobra.Command {
	return &cobra.Command{
		Use:   "trace DIR NODE",
		Short: "Print the Raft trace of a node",
		Long: `Print the Raft trace of a node as JSON, one event per line. Reports refer to the
line numbers.

  checker trace runs/latest n1 | sed -n 4711p
  checker trace runs/latest n1 | grep '"ev":"leader"'`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			path := tracefile.Find(harness.Directory(args[0]).Node(args[1]))
			if path == "" {
				return harness.InvalidValue("DIR NODE", args[0]+" "+args[1],
					"a run directory, such as runs/latest, and a node with a trace")
			}
			trace, err := tracefile.Open(cmd.Context(), path)
			if err != nil {
				return err
			}
			defer func() { _ = trace.Close() }() // only read
			_, err = io.Copy(cmd.OutOrStdout(), trace)
			return err
		},
	}
}
