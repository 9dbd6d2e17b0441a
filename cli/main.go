// Package cli is the command line of Capsize. Another program can use it with further systems, workloads, faults and
// checkers:
//
//	func main() {
//		harness.RegisterSystem("store", adapter.System)
//		cli.Main()
//	}
//
// To add a command to Capsize itself, give it a group in addCommands, and name the function that does its work in
// work.go. A command must refuse every flag that has no effect on it, so list the unused flags of a run with
// refuseAlways, and give each new flag a row in everyflag_test.go.
package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/announce"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/progress"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/commands/jobs"
	"github.com/capsize-raft/capsize/internal/systems/maelstrom"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// Main runs the command line of this process, and exits with its status.
func Main() {
	// Crash with SIGABRT: after a fatal error the runtime would exit with status 2, which reads as the verdict unknown.
	debug.SetTraceback("crash")
	jobs.InheritProcessors()
	if isCheck(os.Args[1:]) && os.Getenv("GOGC") == "" {
		paceCollections(maxGCPercent)
	}
	os.Exit(int(execute(os.Args[1:])))
}

func isCheck(args []string) bool { return len(args) > 0 && args[0] == "check" }

// execute runs the command line and returns the exit status.
func execute(args []string) harness.Status {
	status := harness.StatusValid
	out, errOut := outputs()
	root := rootFor(args, &status)
	cmd, _, _ := root.Find(args) // ExecuteContext reports the error
	ctx, stop := contextOf(cmd)
	defer stop()
	setArguments(root, args)
	root.SetOut(out)
	root.SetErr(errOut)
	root.InitDefaultCompletionCmd() // after SetOut, because it keeps the writer
	if completion, _, _ := root.Find([]string{"completion"}); completion != root {
		completion.Use, completion.RunE = "completion bash|fish|powershell|zsh", root.RunE
		reportUsageErrors(completion)
	}
	err := root.ExecuteContext(ctx)
	if err == nil {
		return status
	}
	fmt.Fprintln(errOut, "checker:", shortenWords(mask.Lines(err.Error())))
	if errors.As(err, new(*harness.UsageError)) {
		return harness.StatusUsage
	}
	if errors.As(err, new(*schedule.Refusal)) {
		return harness.StatusUnknown
	}
	return status.Worse(harness.StatusFailed) // a violation counts in spite of a later error
}

// setArguments passes a command line to the root command. It may have been written for Maelstrom.
func setArguments(root *cobra.Command, args []string) {
	root.SetArgs(maelstrom.Arguments(args, harness.DefaultPlan().Nodes))
	if maelstrom.IsMaelstromCommandLine(args) {
		root.Annotations = map[string]string{
			forMaelstrom: "true", unlikeMaelstrom: strings.Join(maelstrom.Differences(args), "\n"),
		}
	}
}

// The help lists commands in the order of addCommands, the most useful one first.
func init() { cobra.EnableCommandSorting = false }

// addCommands adds all commands, in the groups of the help.
func addCommands(root *cobra.Command, pod *jobs.Worker, status *harness.Status) {
	group := func(title string, commands ...*cobra.Command) {
		root.AddGroup(&cobra.Group{ID: title, Title: title})
		for _, cmd := range commands {
			cmd.GroupID = title
			root.AddCommand(cmd)
		}
	}
	group("Describe a system",
		newInit(status),
		newConform(status),
	)
	group("Test",
		newRun(status),
		newRules(status),
		newLab(status),
		newCompare(status),
	)
	group("Search",
		newExplore(pod, status),
		newSimulate(pod, status),
		newNightly(pod, status),
	)
	group("Work on a failure",
		newShrink(status),
		newBisect(status),
		newRegress(status),
	)
	group("Inspect",
		newCheck(status),
		newReport(status),
		newServe(),
		newTrace(),
		newExport(),
	)
	group(setUp,
		newDoctor(status),
		newSystems(),
		newWorkloads(),
		newFaults(),
		newConfig(),
		newSchema(),
		newWorker(status),
		newClean(),
		newVersion(),
	)
	group(developGroup,
		newManual(),
	)
	root.SetCompletionCommandGroupID(setUp)
	root.SetHelpCommandGroupID(setUp)
	root.InitDefaultHelpCmd()
}

const (
	setUp        = "Set up"
	developGroup = "Develop Capsize" // only --help-all lists its commands
)

func newRoot(status *harness.Status) *cobra.Command { return newRootIn(nil, status) }

// rootFor returns the commands that a command line needs. Defining the flags of all of them takes longer than checking
// a small history.
func rootFor(args []string, status *harness.Status) *cobra.Command {
	if !isCheck(args) {
		return newRoot(status)
	}
	return newRootWith(func(root *cobra.Command) { root.AddCommand(newCheck(status)) })
}

// newRootIn returns the commands of a process that may be a worker.
func newRootIn(pod *jobs.Worker, status *harness.Status) *cobra.Command {
	return newRootWith(func(root *cobra.Command) { addCommands(root, pod, status) })
}

// newRootWith returns the root command, with the commands that add adds to it.
func newRootWith(add func(root *cobra.Command)) *cobra.Command {
	root := &cobra.Command{
		Use:   "checker",
		Short: "Test the consistency of Raft clusters",
		Long: `Test whether a Raft cluster remains consistent while it fails. Capsize starts a
cluster, runs concurrent clients, injects faults, records every operation, and
checks the history.

` + purposeTable() + `
Exit status: 0 valid, 1 invalid, 2 unknown (a checker could not decide, or a
fault did not take effect), 3 the harness failed, 64 wrong usage.`,
		Version:                    version(),
		SilenceUsage:               true,
		SilenceErrors:              true,
		SuggestionsMinimumDistance: 2,
		Args:                       knownCommand,
		RunE:                       func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		announceBuilds(cmd)
		return refuseEmptyFlags(cmd)
	}
	root.SetVersionTemplate("{{.Version}}\n")
	root.SetUsageFunc(func(cmd *cobra.Command) error {
		_, err := io.WriteString(cmd.OutOrStderr(), usageText(cmd, columns()))
		return err
	})
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		return usageError(cmd, err, suggestFlag(cmd, err))
	})
	root.Flags().SetInterspersed(false) // so that a mistyped command is reported, and not the flags after it
	root.Flags().Bool("version", false, "print the version")
	root.PersistentFlags().BoolP("quiet", "q", false, "") // every command accepts it; see addQuietFlag
	root.PersistentFlags().Lookup("quiet").Hidden = true
	addHelpFlags(root)
	add(root)
	for _, cmd := range root.Commands() {
		if cmd.Name() == "help" {
			cmd.Args = func(_ *cobra.Command, args []string) error {
				if found, rest, _ := root.Find(args); found == root {
					return knownCommand(root, rest)
				}
				return nil
			}
		} else {
			reportUsageErrors(cmd)
		}
	}
	return root
}

// knownCommand rejects the arguments of the root command, of which the first is a mistyped command.
func knownCommand(root *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	suggestion := suggest(args[0], lists.Map(root.Commands(), (*cobra.Command).Name))
	if similar := root.SuggestionsFor(args[0]); suggestion == "" && len(similar) > 0 {
		suggestion = "; did you mean " + strings.Join(similar, " or ") + "?"
	}
	return usageError(root, fmt.Errorf("unknown command %q", args[0]), suggestion)
}

func version() string {
	return fmt.Sprintf("Capsize %s, %s, %s/%s", self.Version(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

func newVersion() *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Print the version", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fmt.Fprintln(cmd.OutOrStdout(), version())
			return err
		},
	}
}

// announceBuilds lets a command say on standard error what it builds, unless it has --quiet.
func announceBuilds(cmd *cobra.Command) {
	line := &progress.Line{Out: progressTo(cmd, cmd.ErrOrStderr())}
	cmd.SetContext(announce.To(cmd.Context(), func(text string) { line.Say(mask.Lines(text)) }))
}

// shortenWords shortens what an error quotes from a huge input, and keeps the explanation that follows it.
func shortenWords(message string) string {
	const maxWordLength, maxWords = 500, 4000
	all := strings.Split(message, " ")
	if len(all) > maxWords {
		all = slices.Concat(all[:maxWords/10], []string{"…"}, all[len(all)-maxWords/10:])
	}
	return lists.Join(all, " ", func(word string) string { return words.Short(word, maxWordLength) })
}

// usageError is for a mistake in the command line as a whole, such as an unknown flag.
func usageError(cmd *cobra.Command, err error, suggestion string) error {
	return &harness.UsageError{Reason: fmt.Sprintf("%v%s (see %s --help)", err, suggestion, cmd.CommandPath())}
}

// reportUsageErrors makes wrong arguments of a command and of its subcommands usage errors.
func reportUsageErrors(cmd *cobra.Command) {
	cmd.Args = usageArgs(cmd.Args)
	for _, sub := range cmd.Commands() {
		reportUsageErrors(sub)
	}
}

// usageArgs turns the errors of a validator into usage errors.
func usageArgs(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		err := check(cmd, args)
		if err == nil || errors.As(err, new(*harness.UsageError)) {
			return err
		}
		if cmd.Use == cmd.Name() && len(args) > 0 { // cobra would call the argument an unknown command
			err = fmt.Errorf("unexpected argument %q", args[0])
		} else {
			err = fmt.Errorf("wrong arguments: want %s %s", cmd.Parent().CommandPath(), cmd.Use)
		}
		return usageError(cmd, err, "")
	}
}
