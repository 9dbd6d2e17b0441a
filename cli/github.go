package cli

import (
	"bytes"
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

// reportToGitHub adds annotations and a summary of a result to its job, if the program runs in GitHub
// Actions.
func reportToGitHub[R reports.Tested](cmd *cobra.Command, r R) {
	addToJob(wantsJSON(cmd), func(w io.Writer) error {
		return reports.WriteAnnotations(w, r)
	}, func(w io.Writer) error { return reports.WriteSummary(w, r) })
}

// addToJob writes annotations to the log and a summary to the page of the job. With JSON on
// standard output the annotations go to standard error. Errors are printed; they do not change the
// exit status.
func addToJob(asJSON bool, annotations, summary func(io.Writer) error) {
	if !onGitHub() {
		return
	}
	out := os.Stdout
	if asJSON {
		out = os.Stderr
	}
	err := annotations(out)
	if path := os.Getenv("GITHUB_STEP_SUMMARY"); path != "" && err == nil {
		err = addSummary(path, summary)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "checker: report to GitHub:", err)
	}
}

// addSummary appends a summary to the file of the job.
func addSummary(path string, write func(io.Writer) error) error {
	var b bytes.Buffer
	if err := write(&b); err != nil {
		return err
	}
	file, err := os.OpenFile(path, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = file.Write(append(b.Bytes(), '\n'))
	if closeErr := file.Close(); err == nil {
		err = closeErr
	}
	return err
}
