package cli

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/reports"
)

// onGitHub reports whether the program runs in GitHub Actions.
func onGitHub() bool { return os.Getenv("GITHUB_ACTIONS") == "true" }

// outputs returns standard output and standard error. In GitHub Actions they escape workflow
// commands, which the system under test could print.
func outputs() (out, errOut io.Writer) {
	if onGitHub() {
		return reports.WithoutCommands(os.Stdout), reports.WithoutCommands(os.Stderr)
	}
	return os.Stdout, os.Stderr
}

// reportToGitHub adds annotations and a summary of a result to its job, if the program runs in GitHub Actions. With
// JSON on standard output the annotations go to standard error. An error does not change the exit status.
func reportToGitHub[R reports.Tested](cmd *cobra.Command, r R) {
	if !onGitHub() {
		return
	}
	out := os.Stdout
	if wantsJSON(cmd) {
		out = os.Stderr
	}
	err := reports.WriteAnnotations(out, r)
	if path := os.Getenv("GITHUB_STEP_SUMMARY"); path != "" && err == nil {
		err = addSummary(path, r)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "checker: report to GitHub:", err)
	}
}

// addSummary appends the summary of a result to the file of the job.
func addSummary[R reports.Tested](path string, r R) error {
	file, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	err = reports.WriteSummary(file, r)
	_, endErr := file.WriteString("\n")
	return errors.Join(err, endErr, file.Close())
}
