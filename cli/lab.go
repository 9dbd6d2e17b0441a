package cli

import (
	"cmp"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/commands/lab"
)

func newLab(status *harness.Status) *cobra.Command {
	return &cobra.Command{
		Use:   "lab [DIRECTORY] [-- FLAGS OF GO TEST]",
		Short: "Test each rule of Raft in a lab of MIT's course 6.5840",
		Long: `Test each rule of Raft in a lab of MIT's course 6.5840, in virtual time.
DIRECTORY is the course's tree or the package of its Raft, by default the
working directory.

The command copies ` + lab.TestFile + ` into that package, unless it is there, and
runs it with go test. It changes no other file of the tree, and needs no go.mod.
The flag -v shows the output of go test.

Exit status: 0 valid, 1 invalid, 2 too few rules were reached or a test hangs,
3 harness failed, 64 wrong usage, such as a lab that does not build.`,
		Example: `  checker lab ~/6.5840
  checker lab -- -run TestCapsizeRules/late-vote
  checker lab -- -run TestCapsizeSearch`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			var flags []string
			if dash := cmd.ArgsLenAtDash(); dash >= 0 {
				args, flags = args[:dash], args[dash:]
			}
			if len(args) > 1 {
				return harness.InvalidValue("DIRECTORY", strings.Join(args, " "), "one directory, and -- before flags of go test")
			}
			err := testLab(cmd, cmp.Or(strings.Join(args, ""), "."), flags, status)
			if errors.As(err, new(lab.SourceError)) {
				return &harness.UsageError{Reason: err.Error()}
			}
			return err
		},
	}
}

func testLab(cmd *cobra.Command, tree string, flags []string, status *harness.Status) error {
	dir := lab.Find(tree)
	if dir == "" {
		return harness.InvalidValue("DIRECTORY", tree,
			"a tree of the course with src/raft1 or src/raft, or a Go package with the function Make")
	}
	prepared, err := lab.Prepare(cmd.Context(), dir, flags, cmd.OutOrStdout())
	if err != nil {
		return err
	}
	searches, ended, err := prepared.Test(cmd.Context(), flags, cmd.OutOrStdout())
	*status = ended
	for _, search := range searches {
		err = errors.Join(err, showResult(cmd, "the result", search))
	}
	return err
}
