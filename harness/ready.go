package harness

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/run/rundir"
	"github.com/capsize-raft/capsize/nemesis/agent"
	"github.com/capsize-raft/capsize/nemesis/control"
	"github.com/capsize-raft/capsize/systems"
)

// waitReady waits until every node has served a write and a read.
func (d *deployment) waitReady(ctx context.Context) error {
	return d.awaitStart(ctx, func(ctx context.Context) error {
		if d.can.Form != nil {
			if err := d.can.Form(ctx, d.cluster, d.runOn); err != nil {
				return err
			}
		}
		return d.everyNode(ctx, d.serves)
	})
}

// awaitStart calls wait, and gives up when a process exits or the limit of the plan is over.
func (d *deployment) awaitStart(ctx context.Context, wait func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, d.run.plan.ReadyLimit)
	defer cancel()
	ready := begin(func() error { return wait(ctx) })
	go d.explainSlowStart(ctx)
	var cause error
	select {
	case err := <-ready:
		return d.notReady(ctx, err)
	case exit := <-d.died:
		cause = withKind(rundir.NodeFailed, exit.node, errors.New(d.explainExit(context.WithoutCancel(ctx), exit)))
		if d.run.plan.SystemFile != "" && d.can.StartAfter == "" && exit.node != d.cluster.Nodes()[0] {
			d.run.note("all nodes were started at once; if %s needs a running cluster to join, add start-after: serving "+
				"to the system file", exit.node)
		}
	case <-d.run.stopped:
		cause = errors.New("the harness lost a host or an agent")
	case <-ctx.Done():
	}
	cancel()
	ending, stopWaiting := clusters.WithGrace(ctx, closeLimit, closeLimit)
	defer stopWaiting()
	ended, err := await(ending, ready)
	switch {
	case cause != nil:
		return fmt.Errorf("the cluster did not start: %w", cause)
	case !ended:
		err = fmt.Errorf("a client does not return: %w", ctx.Err())
	}
	return d.notReady(ctx, err)
}

// notReady adds to an error that exceeded the limit of the plan this limit, and the last log lines of the node.
func (d *deployment) notReady(ctx context.Context, err error) error {
	if !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	err = fmt.Errorf("the cluster did not serve requests within %s of its start: %w", d.run.plan.ReadyLimit, err)
	if silent := (*notServing)(nil); errors.As(err, &silent) {
		return fmt.Errorf("%w%s", err, d.logTail(ctx, silent.node))
	}
	return withKind(rundir.NodeFailed, "", err)
}

// notServing is the error of a node that did not serve requests in time.
type notServing struct {
	node string
	error
}

func (n *notServing) Error() string {
	return n.node + " does not serve requests: " + shortText(n.error)
}

func (n *notServing) Unwrap() error { return n.error }

// nodeExit is an unexpected exit of a node's process.
type nodeExit struct {
	node string
	exit agent.Exited
}

// explainExit describes an exit before the cluster served requests. It reads the whole log: the last lines may be only
// the end of a stack trace, or of a list of flags.
func (d *deployment) explainExit(ctx context.Context, e nodeExit) string {
	ctx, cancel := context.WithTimeout(ctx, stateTimeout)
	defer cancel()
	cause, crash := checkers.CauseOf(e.exit.Tail)
	if !crash {
		if whole, err := d.findCause(ctx, e.node); err == nil {
			cause = whole
		}
	}
	return describeExit(e.node, e.exit, cause)
}

// findCause searches the log of a node for the cause of its exit.
func (d *deployment) findCause(ctx context.Context, node string) (string, error) {
	local, err := d.fetchLog(ctx, node)
	if err != nil {
		return "", err
	}
	return checkers.CauseIn(ctx, local)
}

// describeExit describes an unexpected exit: the cause first, then the last log lines.
func describeExit(node string, exit agent.Exited, cause string) string {
	text := fmt.Sprintf("%s exited unexpectedly: %s", node, exit.Status)
	if cause != "" {
		text += ": " + cause
	}
	if len(exit.Tail) > 1 {
		text += "; its last log lines:\n    " + strings.Join(exit.Tail, "\n    ")
	}
	return text
}

// readyKey is written while the cluster starts. No workload uses it.
const readyKey = "capsize-ready"

// Time for the first write and read of a node. It doubles after each timeout: some nodes never answer requests that
// were sent too early, others, or their clients, are slow.
const (
	firstAnswerLimit = time.Second
	maxAnswerLimit   = 8 * time.Second
)

// serves waits until a node has served a write and a read. An open port, or a health page that returns OK, does not
// prove that. A follower may refuse requests while another node serves them.
func (d *deployment) serves(ctx context.Context, node string) error {
	client, err := d.system.Open(d.cluster, node)
	if err != nil {
		return err
	}
	defer func() { _ = client.Close() }() // nothing is lost with a connection
	var last error
	limit := firstAnswerLimit
	var refusing time.Time // since when the node refuses requests while another one serves them
	for {
		tryCtx, cancel := context.WithTimeout(ctx, limit)
		err := probe(tryCtx, client)
		cancel()
		if errors.Is(err, context.DeadlineExceeded) {
			err = fmt.Errorf("no answer within %s", limit)
			limit = min(2*limit, maxAnswerLimit)
		}
		d.startErrors.set(node, err)
		grace := d.grace(err)
		if grace == 0 {
			refusing = time.Time{}
		} else if refusing.IsZero() {
			refusing = time.Now()
		}
		if err == nil || grace > 0 && time.Since(refusing) > grace {
			d.noteReady(ctx, node, client, err)
			d.served.Store(true)
			d.startErrors.set(node, nil)
			d.watchServers(ctx, node)
			return nil
		}
		if last == nil || ctx.Err() == nil {
			last = err // the error of a canceled try explains nothing: keep the one before
		}
		if errors.Is(last, errors.ErrUnsupported) {
			return fmt.Errorf("%s does not support a request of the workload %s: %w", node, d.run.plan.Workload, last)
		}
		if !control.Sleep(ctx, 10*time.Millisecond) {
			return &notServing{node, fmt.Errorf("%w (%w)", last, ctx.Err())}
		}
	}
}

// probe sends requests that only a working node answers.
func probe(ctx context.Context, client systems.KV) error {
	if can := systems.ClientCapabilitiesOf(client); can.Probe != nil {
		return can.Probe(ctx)
	}
	_, err := client.Put(ctx, readyKey, 1)
	if err == nil {
		_, err = client.Get(ctx, readyKey)
	}
	return err
}
