package cli

import (
	"fmt"
	"net"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/commands/serve"
)

func newServe() *cobra.Command {
	var listen string
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Browse runs on web pages",
		Long: `Serve web pages with all runs: a list with search and filters, reports, files,
comparisons of two runs, trends, and the live progress of runs, searches and
nights. The pages are read-only.

  checker serve                         # on localhost, port 8080 if it is free
  checker serve --listen 0.0.0.0:8080   # for other machines, without a password`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if _, _, err := net.SplitHostPort(listen); listen != "" && err != nil {
				return harness.InvalidValue("--listen", listen, "host:port, such as "+serve.DefaultAddress)
			}
			runs, err := configuredRuns(cmd)
			if err != nil {
				return err
			}
			server, err := serve.New(runs)
			if err != nil {
				return &harness.UsageError{Reason: err.Error() + " (--runs selects another directory)"}
			}
			defer func() { _ = server.Close() }() // only read
			listener, err := serveListen(listen)
			if err != nil {
				return err
			}
			url, warning := serve.URL(listener)
			fmt.Fprintf(cmd.OutOrStdout(), "serving the directory %s at %s\n", runs, url)
			if warning != "" {
				fmt.Fprintln(cmd.ErrOrStderr(), "warning:", warning)
			}
			return server.Serve(cmd.Context(), listener)
		},
	}
	cmd.Flags().StringVar(&listen, "listen", "", "address to listen on, host:port (default "+serve.DefaultAddress+
		" or the next free port)")
	cmd.Flags().String("runs", "", "directory of runs (default: as in checker run)")
	return cmd
}

// mentionServe names the live view, if a command whose results go to runs may take more than a minute.
func mentionServe(cmd *cobra.Command, runs string, length time.Duration) {
	if length <= time.Minute {
		return
	}
	command := self.Command() + " serve"
	if runs != harness.DefaultPlan().Runs {
		command += " --runs " + words.Shell(runs)
	}
	fmt.Fprintln(progressTo(cmd, cmd.ErrOrStderr()), "to watch in a browser:", mask.Lines(command))
}
