//go:build linux

package simulator

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/run/launch"
)

// save writes the history, and completes the files of the nodes. It saves all that it can.
func (t *test) save() error {
	var problems []error
	for _, name := range t.Nodes {
		if err := t.saveNode(t.hosts.nodes[name]); err != nil {
			problems = append(problems, fmt.Errorf("save the files of %s: %w", name, err))
		}
	}
	if err := t.hideKeptSecrets(); err != nil {
		problems = append(problems, fmt.Errorf("remove the secrets from the files of the nodes: %w", err))
	}
	if err := t.saveObserved(); err != nil {
		problems = append(problems, fmt.Errorf("save what the Raft library has done: %w", err))
	}
	t.saveKeys()
	t.saveMessages()
	if err := files.Replace(t.History, 0o644, t.writeHistory); err != nil {
		problems = append(problems, fmt.Errorf("save the history: %w", err))
	}
	return errors.Join(problems...)
}

// saveLogsOfHang completes the logs of a test that will never end. It runs outside the bubble, whose goroutines may
// hold the locks of the test and of its nodes for ever, so it takes none of them.
func (t *test) saveLogsOfHang() error {
	var problems []error
	for _, name := range t.Nodes {
		_, err := t.hosts.nodes[name].closeLog()
		if err != nil {
			problems = append(problems, fmt.Errorf("save the log of %s: %w", name, err))
		}
	}
	if err := t.hideKeptSecrets(); err != nil {
		problems = append(problems, fmt.Errorf("remove the secrets from the files of the nodes: %w", err))
	}
	return errors.Join(problems...)
}

// hideKeptSecrets removes the secrets that the system has given out from the files of the nodes, which may have logged
// them before they were known. The checker cannot do that, because it never learns them.
func (t *test) hideKeptSecrets() error {
	if !secrets.HasKept() {
		return nil
	}
	var problems []error
	for _, dir := range t.NodeDir {
		entries, err := os.ReadDir(dir)
		problems = append(problems, err)
		for _, entry := range entries {
			if entry.Type().IsRegular() && rundir.MayHaveSecrets(entry.Name()) {
				problems = append(problems, secrets.HideInFile(filepath.Join(dir, entry.Name())))
			}
		}
	}
	return errors.Join(problems...)
}

func (t *test) saveNode(n *node) error {
	cut, err := n.closeLog()
	if cut.Bytes > 0 {
		t.note("%s", launch.DescribeCut(n.name, cut))
	}
	err = errors.Join(err, n.saveAssertions())
	if err != nil || t.system.Can.Artifacts == nil || t.phases.Env.Generation.Load() > 0 { // see endTraces
		return err
	}
	return t.saveArtifacts(n)
}

func (t *test) saveArtifacts(n *node) error {
	for name, copied := range t.system.Can.Artifacts(n.name) {
		if err := n.saveArtifact(name, copied); err != nil {
			return err
		}
	}
	return nil
}

func (t *test) writeHistory(file io.Writer) error {
	header := histories.Header{Run: fmt.Sprintf("simulation-%d", t.Seed)} // so that the whole file repeats
	if origin, begun := t.history.Origin(); begun {
		header.Started = t.origin.Add(origin)
	}
	out, err := histories.NewWriter(file, header)
	if err != nil {
		return err
	}
	events := t.history.Events()
	for i := range events {
		if err := out.Write(&events[i]); err != nil {
			return err
		}
	}
	return out.Flush()
}
