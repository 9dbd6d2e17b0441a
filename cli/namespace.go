package cli

import (
	"encoding/json"
	"io"
	"net/url"
	"os"
	"sync"
	"sync/atomic"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/platform"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/deploy/build"
	"github.com/capsize-raft/capsize/internal/programs"
	"github.com/capsize-raft/capsize/reports"
)

// childRuns is set while a child process executes the command and handles signals.
var childRuns atomic.Bool

// handover is what a process passes to its child in a user namespace. The child has no network and its own /run, so
// the parent builds all releases and reads the secrets before, and notifies the webhook afterwards.
type handover struct {
	Secrets map[string]string // by the path of their file
	Message int               // descriptor of the file to which the child writes the text for the webhook
}

const handoverVariable = "_CAPSIZE_HANDOVER"

// fromParent returns nil unless this process is the child. The programs that it starts inherit nothing of the handover.
var fromParent = sync.OnceValue(func() *handover {
	h := new(handover)
	if json.Unmarshal([]byte(os.Getenv(handoverVariable)), h) != nil {
		return nil
	}
	_ = os.Unsetenv(handoverVariable) // it fails only for an invalid name
	platform.CloseOnExec(h.Message)
	secrets.UseFiles(h.Secrets)
	return h
})

// inNamespace runs the command as root of a user namespace if the addresses of the nodes need root and this user is
// another one. It reports whether it did. If the kernel does not allow user namespaces, the run itself reports what to
// do.
func inNamespace(cmd *cobra.Command, plan *harness.Plan, to *url.URL, status *harness.Status) (bool, error) {
	if fromParent() != nil {
		if err := os.Setenv(build.InstalledVariable, "1"); err != nil {
			return false, err
		}
		return false, nil
	}
	if os.Geteuid() == 0 || plan.Cluster != "local" && plan.Cluster != "netns" {
		return false, nil
	}
	needsAddresses, err := buildForNamespace(cmd.Context(), plan)
	if !needsAddresses {
		return false, nil // the run meets the error again, and records it
	}
	if err != nil {
		notifyResult(cmd, to, &reports.Run{Verdict: harness.StatusFailed.String(), Name: plan.Name, Headline: err.Error()})
		return false, err
	}
	message, err := handOver()
	if err != nil {
		return false, err
	}
	defer func() { _ = message.Close() }() // only read
	childRuns.Store(true)
	defer childRuns.Store(false)
	exit, err := programs.RunInNamespace(cmd.Context())
	_ = os.Unsetenv(handoverVariable) // it fails only for an invalid name
	if err != nil {
		return false, nil
	}
	*status = harness.Status(exit)
	if info, err := message.Stat(); err == nil && info.Size() > 0 {
		notify(cmd.Context(), to, cmd.ErrOrStderr(), func(w io.Writer) error {
			_, err := io.Copy(w, io.NewSectionReader(message, 0, info.Size()))
			return err
		})
	}
	return true, nil
}

// handOver puts the handover into the environment, and returns the file for the child's message, which has no name.
func handOver() (*os.File, error) {
	file, err := os.CreateTemp("", "capsize-message-")
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }() // nothing was written
	if err := os.Remove(file.Name()); err != nil {
		return nil, err
	}
	inherited, err := platform.Dup(file)
	if err != nil {
		return nil, err
	}
	data, _ := json.Marshal(handover{secrets.Files(), inherited}) // strings and a number
	return os.NewFile(uintptr(inherited), file.Name()), os.Setenv(handoverVariable, string(data))
}
