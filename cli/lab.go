package cli

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/clusters/scratch"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/child"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/workcopy"
	"github.com/capsize-raft/capsize/internal/deploy/build"
)

func newLab(status *harness.Status) *cobra.Command {
	return &cobra.Command{
		Use:   "lab [DIRECTORY] [-- FLAGS OF GO TEST]",
		Short: "Test each rule of Raft in a lab of MIT's course 6.5840",
		Long: `Test each rule of Raft in a lab of MIT's course 6.5840, in virtual time.
DIRECTORY is the course's tree or the package of its Raft, by default the
working directory.

The command copies ` + labFile + ` into that package, unless it is there, and
runs it with go test. It changes no other file of the tree. The exit status is 1
if the test fails.`,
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
			l, err := findLab(cmp.Or(strings.Join(args, ""), "."))
			if err != nil {
				return err
			}
			if err := l.prepare(cmd.Context(), cmd.OutOrStdout()); err != nil {
				return err
			}
			*status, err = l.test(cmd, flags)
			return err
		},
	}
}

const (
	labFile = "capsize_test.go"
	labTag  = "-tags=capsize"
)

// labPackage is the package with the Raft of a course.
type labPackage struct {
	dir       string
	workspace string // a go.work, which joins the course's module with Capsize's without a change of either

	Name, ImportPath string // for the template
}

// labPlaces are where the package may be, from the directory that the user names. It is raft1 since 2025.
var labPlaces = []string{".", "raft1", "raft", "src/raft1", "src/raft"}

var makeFunction = lazy.Compile(`(?m)^func Make\(`)

func findLab(dir string) (*labPackage, error) {
	for _, place := range labPlaces {
		path := filepath.Join(workcopy.Locate("", dir), place)
		entries, _ := os.ReadDir(path) // most places do not exist
		declaresMake := func(entry os.DirEntry) bool {
			if filepath.Ext(entry.Name()) != ".go" {
				return false
			}
			text, _ := os.ReadFile(filepath.Join(path, entry.Name())) // the build reports a file that it cannot read
			return makeFunction.MatchString(string(text))
		}
		if slices.ContainsFunc(entries, declaresMake) {
			return &labPackage{dir: path}, nil
		}
	}
	return nil, harness.InvalidValue("DIRECTORY", dir,
		"a tree of the course with src/raft1 or src/raft, or a Go package with the function Make")
}

// prepare writes the workspace and the test, and compiles that, so that a wrong setup is not taken for a failed test.
func (l *labPackage) prepare(ctx context.Context, out io.Writer) error {
	capsize, err := build.SourceRoot()
	if err != nil {
		return err
	}
	l.workspace = "off"
	listed, err := l.goOutput(ctx, "list", "-f={{.Name}}\n{{.ImportPath}}\n{{.Module.Dir}}")
	if err != nil {
		return err
	}
	lines := strings.SplitN(listed, "\n", 3)
	l.Name, l.ImportPath = lines[0], lines[1]
	modules := []string{lines[2], capsize}
	name := fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendf(nil, "%q", modules)))
	l.workspace = filepath.Join(scratch.CacheDir(), "labs", name, "go.work")
	if err := os.MkdirAll(filepath.Dir(l.workspace), 0o755); err != nil {
		return fmt.Errorf("make a workspace for the lab: %w", err)
	}
	verb := "init"
	if files.Exists(l.workspace) {
		verb = "use" // it raises the version of Go if a module has done so
	}
	if _, err := l.goOutput(ctx, slices.Concat([]string{"work", verb}, modules)...); err != nil {
		return err
	}
	if err := l.createTest(out); err != nil {
		return err
	}
	fmt.Fprintf(out, "building the tests of %s with Capsize, which takes minutes the first time\n", l.ImportPath)
	_, err = l.goOutput(ctx, "list", "-test", "-export", labTag)
	return err
}

func (l *labPackage) createTest(out io.Writer) error {
	path := filepath.Join(l.dir, labFile)
	if files.Exists(path) {
		return nil
	}
	text, err := fillTemplate("lab.tmpl", l)
	if err != nil {
		return err
	}
	if err := (projectFile{path: path, text: text}).create(); err != nil {
		return err
	}
	fmt.Fprintln(out, "created "+path)
	return nil
}

// goOutput returns the output of a go command. If that fails, the lab does not build.
func (l *labPackage) goOutput(ctx context.Context, args ...string) (string, error) {
	command := exec.CommandContext(ctx, "go", args...)
	command.Dir = l.dir
	command.Env = l.environment()
	out, err := command.Output()
	if failed, exited := errors.AsType[*exec.ExitError](err); exited && ctx.Err() == nil {
		return "", &harness.UsageError{Reason: l.dir + " does not build:\n" + strings.TrimSpace(string(failed.Stderr))}
	}
	if err != nil {
		return "", fmt.Errorf("a lab needs Go (https://go.dev/dl): %w", err)
	}
	return strings.TrimSpace(string(out)), nil
}

func (l *labPackage) environment() []string {
	flags := strings.ReplaceAll(os.Getenv("GOFLAGS"), "-mod=mod", "-mod=readonly") // a workspace allows no other
	return append(os.Environ(), "GOWORK="+l.workspace, "GOFLAGS="+flags, "PWD="+l.dir)
}

// labGrace is how long go test may take to end after an interruption.
const labGrace = 10 * time.Second

// test runs the checklist. The flags of the user override those before them.
func (l *labPackage) test(cmd *cobra.Command, flags []string) (harness.Status, error) {
	args := []string{"test", labTag, "-vet=off", "-timeout=1h", "-v", "-run=^TestCapsizeRules$"}
	var count labCount
	_, err := child.Run(cmd.Context(), child.Command{
		Path: "go", Args: append(args, flags...), Dir: l.dir, Env: l.environment(), Stop: os.Interrupt, Grace: labGrace,
		Stdout: io.MultiWriter(cmd.OutOrStdout(), &count), Stderr: cmd.ErrOrStderr(),
	}, 0)
	fmt.Fprint(cmd.OutOrStdout(), count.summary())
	exit, exited := errors.AsType[*exec.ExitError](err)
	switch {
	case cmd.Context().Err() != nil:
		return harness.StatusFailed, cmd.Context().Err()
	case exited && exit.ExitCode() == 1:
		return harness.StatusInvalid, nil
	case err != nil:
		return harness.StatusFailed, fmt.Errorf("go test: %w", err)
	}
	return harness.StatusValid, nil
}
