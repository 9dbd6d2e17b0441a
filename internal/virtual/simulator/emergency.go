//go:build linux

package simulator

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
)

// stopInOrder asks the process of a node to exit, and kills it if it does not.
func (t *test) stopInOrder(ctx context.Context, node string, step int) error {
	patience, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	outside(func() { t.stop(node) })
	for t.processes.runs(node) && wait.Sleep(patience, exitPoll) {
	}
	_, err := t.processes.TakeOver(ctx, node, step)
	return err
}

// readFile returns the content of a file below the directory of a node.
func (t *test) readFile(_ context.Context, node, name string) ([]byte, error) {
	defer hooks.Leave().Enter()
	return t.hosts.nodes[node].host.ReadFile(name)
}

// writeFile writes a file below the directory of a node.
func (t *test) writeFile(_ context.Context, node, name string, content []byte) error {
	defer hooks.Leave().Enter()
	return os.WriteFile(filepath.Join(t.hosts.nodes[node].host.Dir(), name), content, 0o644)
}

// endTraces saves the traces while the nodes are down. What they append later is not checked.
func (t *test) endTraces(context.Context) error {
	defer hooks.Leave().Enter()
	var problems []error
	for _, name := range t.Nodes {
		problems = append(problems, t.saveArtifacts(t.hosts.nodes[name]))
	}
	return errors.Join(problems...)
}
