package cli

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/commands/draft"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/reports"
)

const initHelp = `Create a system file with comments, by default system.yaml, and its schema for
editors. The file describes how to start a node of your system, and the requests
of a client. It also creates an example of a model. An existing file is never
changed.

The file is drafted from the compose file, the proto files and the Go module of
your repository. What these leave open is marked with FILL-IN, which lists the
candidates. Nothing is started. If FILE is itself a compose file, system.yaml is
drafted from that one. In an empty directory, the file is a general example, in
which FILL-IN marks the invented values. A lab of MIT's course 6.5840 needs no
system file, so init leads to checker lab there, unless you name a FILE.

With --client, also create a client program in Python or Go, for a protocol
other than HTTP and gRPC. You only have to add the calls of your own library.

With --ci, also create a workflow in the root of your git repository. It builds
Capsize from --repository, runs checker rules and checker regress for each pull
request, and runs checker nightly --search every night.

In the repository of a built-in system, such as hashicorp-raft, pass its name to
--system. Only the workflow is then created, and it tests the checkout. If the
source is in a directory or a submodule, name that with --system-version.

With --node, send the requests of the file to a running node, and print how the
file interprets each answer.`

func newInit(status *harness.Status) *cobra.Command {
	var node, system, version, language string
	var ci workflow
	cmd := &cobra.Command{
		Use:   "init [FILE]",
		Short: "Create a system file, a client program, and a workflow for CI",
		Long:  initHelp,
		Example: `  checker init mystore.yaml
  checker init deploy/compose.yaml
  checker init mystore.yaml --client python
  checker init mystore.yaml --node 127.0.0.1:8080
  checker init mystore.yaml --ci github --repository https://example.org/capsize
  checker init --system etcd-raft --ci github --repository URL`,
		Args: usageArgs(cobra.MaximumNArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 && system != "" {
				return harness.InvalidValue("--system", system, "either this flag or a FILE")
			}
			path := append(args, cmp.Or(system, defaultSystemFile))[0]
			if len(args) == 0 && cmd.Flags().NFlag() == 0 && leadToLab(cmd.OutOrStdout()) {
				return nil
			}
			if version != "" || system != "" && isCheckoutOf(system) {
				if language != "" || node != "" {
					return &harness.UsageError{Reason: "--client and --node are for a system file, not for a built-in system"}
				}
				return createJobs(cmd.OutOrStdout(), path, cmp.Or(version, repositoryRoot()), ci)
			}
			if ci.platform != "" && slices.Contains(harness.Systems(), system) && !files.Exists(system) {
				return missingSource(system)
			}
			client, err := clientIn(language)
			if err != nil {
				return err
			}
			if err := createProject(cmd.OutOrStdout(), path, client, ci, node != ""); err != nil || node == "" {
				return err
			}
			spec, err := loadForTrial(path)
			if err != nil {
				return &harness.UsageError{Reason: err.Error()}
			}
			trials, err := command.TryNode(cmd.Context(), spec, node)
			if errors.As(err, new(*net.AddrError)) {
				return harness.InvalidValue("--node", node, "host:port")
			}
			if err != nil {
				return err
			}
			*status = harness.StatusValid
			if wrong := writeTrials(cmd.OutOrStdout(), trials); wrong > 0 {
				*status = harness.StatusInvalid
			}
			return nil
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVar(&language, "client", "", "create a client program in python or go")
	f.StringVar(&node, "node", "", "client address of a running node, host:port")
	f.StringVar(&ci.platform, "ci", "", "create a workflow for github or gitlab")
	f.StringVar(&ci.Repository, "repository", "", "with --ci: address of the git repository from which CI builds Capsize")
	f.StringVar(&ci.Ref, "ref", "", "with --ci: tag, branch or commit of Capsize (default: this version)")
	f.StringVar(&system, "system", "", "the same as FILE")
	f.StringVar(&version, "system-version", "",
		"with --ci and a built-in system: directory of its source (default the root of the repository)")
	// It only fails for an unknown flag.
	_ = cmd.RegisterFlagCompletionFunc("client",
		cobra.FixedCompletions([]string{"python", "go"}, cobra.ShellCompDirectiveNoFileComp))
	_ = cmd.RegisterFlagCompletionFunc("ci",
		cobra.FixedCompletions([]string{"github", "gitlab"}, cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

const defaultSystemFile = "system.yaml"

// missingSource refuses a workflow for a built-in system outside of its checkout.
func missingSource(system string) error {
	return &harness.UsageError{Reason: fmt.Sprintf("%[1]s is a built-in system, but the root of this repository does "+
		"not have its source: name that directory with --system-version, or a new file such as %[1]s.yaml", system)}
}

// schemaFile is beside each system file that init creates, whose first line names it.
const schemaFile = "system.schema.json"

// createProject creates the system file, the client program and the workflow. It writes nothing if one of them is in
// the way, except that a client, a workflow, or a trial on a node, may be for an existing system file.
func createProject(out io.Writer, path string, client *clientProgram, ci workflow, trying bool) error {
	var missing []projectFile
	var composeFile string
	if !trying && draft.IsCompose(path) {
		composeFile = path
		path = defaultSystemFile
	}
	drafted := new(draft.Draft)
	info, err := os.Stat(path)
	exists := err == nil
	if !exists {
		missing, drafted, err = newSystemFiles(path, composeFile, client, trying)
		if err != nil {
			return err
		}
	} else if usesFile := ci != (workflow{}) || client != nil || trying; info.IsDir() || !usesFile {
		return harness.InvalidValue("FILE", path,
			"a file that does not exist yet, or a system file with --client, --node or --ci")
	}
	if client != nil {
		missing = append(missing, client.fileBeside(path, exists))
	}
	if ci != (workflow{}) {
		ci.System = inRepository(path)
		list, err := ci.files()
		if err != nil {
			return err
		}
		missing = append(missing, list...)
	}
	if err := createFiles(out, missing, ci); err != nil {
		return err
	}
	describeDraft(out, path, drafted)
	return nil
}

// isCheckoutOf reports whether a name is no file, but a built-in system whose source the repository has.
func isCheckoutOf(name string) bool {
	_, err := workingCopyPlan(name, repositoryRoot())
	return err == nil && !files.Exists(name)
}

// workingCopyPlan returns a valid plan for a built-in system with the source in a directory.
func workingCopyPlan(system, dir string) (harness.Plan, error) {
	plan := harness.DefaultPlan()
	plan.System = system
	plan.SystemVersion = dir
	harness.LocateWorkingCopy(&plan, "")
	if !workcopy.Is(plan.SystemVersion) {
		return plan, harness.InvalidValue("--system-version", dir,
			"a directory, and as --system the built-in system whose Go source it has")
	}
	return plan, harness.Validate(&plan)
}

// createJobs creates a workflow that tests the source of a built-in system in the repository.
func createJobs(out io.Writer, system, dir string, ci workflow) error {
	plan, err := workingCopyPlan(system, dir)
	if err != nil {
		return err
	}
	ci.System = system
	ci.WorkingCopy = inRepository(plan.SystemVersion)
	ci.Simulates = harness.HasGoSource(&plan)
	list, err := ci.files()
	if err != nil {
		return err
	}
	return createFiles(out, list, ci)
}

// createFiles creates all files, or none if one of them exists.
func createFiles(out io.Writer, missing []projectFile, ci workflow) error {
	for _, file := range missing {
		if files.Exists(file.path) {
			return &harness.UsageError{Reason: file.path + " exists: remove it to create it again"}
		}
	}
	for _, file := range missing {
		if err := files.Create(file.path, 0o644, bytes.NewReader(file.text)); err != nil {
			return err
		}
		fmt.Fprintln(out, strings.TrimSuffix("created "+file.path+": "+file.next, ": "))
	}
	if ci != (workflow{}) && ci.pinnedRef() == "" {
		fmt.Fprintln(out, unpinnedWarning)
	}
	return nil
}

func writeTrials(out io.Writer, trials []command.Trial) (wrong int) {
	var rows [][]string
	for _, t := range trials {
		rows = append(rows, []string{string(t.Outcome), t.Operation, t.Meaning})
		if t.Wrong != "" {
			wrong++
			rows = append(rows, []string{"", "", "WRONG: " + t.Wrong})
		}
	}
	fmt.Fprintf(out, "%s\n%d of %d operations returned the result of a correct store\n", reports.Table(rows, 4, 40),
		len(trials)-wrong, len(trials))
	return wrong
}
