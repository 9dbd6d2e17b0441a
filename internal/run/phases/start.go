package phases

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/faults/stall"
	"github.com/capsize-raft/capsize/internal/nodes/startup"
	"github.com/capsize-raft/capsize/internal/run/clients"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/systems"
)

// ReadyAdvice is the note for a system file whose node has crashed before it served.
const ReadyAdvice = "Capsize sends a write as soon as a node has started; if that is too early for this server, add " +
	"`ready` to the system file"

// Launcher starts the processes of nodes.
type Launcher interface {
	Launch(ctx context.Context, node string) error
	// LastLines returns the end of a node's log. An error means that it cannot be read.
	LastLines(ctx context.Context, node string) ([]string, error)
}

// NodeError is a node that did not start or serve. It is evidence against the system, not a failure of the harness.
type NodeError struct {
	Node string // empty: no single node
	// Leaderless is true if the nodes answer, but have elected nobody.
	Leaderless bool
	Err        error
}

func (e *NodeError) Error() string { return e.Err.Error() }
func (e *NodeError) Unwrap() error { return e.Err }

// Start starts the nodes, forms their cluster, and waits until each has served a write and a read, and is a voter. The
// caller ends ctx when a process exits meanwhile, because waiting for the limit would be pointless.
func (r *Run) Start(ctx context.Context, launcher Launcher) error {
	if err := r.launch(ctx, launcher); err != nil {
		return err
	}
	return r.awaitCluster(ctx, launcher, r.form)
}

// form performs the steps that make a cluster of the started nodes.
func (r *Run) form(ctx context.Context) error {
	if r.Can.Form == nil {
		return nil
	}
	return r.Can.Form(ctx, r.Hosts, r.runOn)
}

// awaitCluster calls form, and waits until each node serves and is a voter.
func (r *Run) awaitCluster(ctx context.Context, launcher Launcher, form func(context.Context) error) error {
	err := r.awaitStart(ctx, launcher, r.Nodes, func(ctx context.Context) error {
		if err := form(ctx); err != nil {
			return err
		}
		return clock.Each(ctx, r.Clock, r.Nodes, r.Serves)
	})
	if err != nil {
		return err
	}
	r.followers.finish()
	if r.Can.Membership == nil {
		return nil
	}
	return r.awaitStart(ctx, launcher, r.Nodes, r.awaitVoters)
}

// launch starts all nodes at once, or in order if the system needs that.
func (r *Run) launch(ctx context.Context, launcher Launcher) error {
	if r.Can.UseCommands != nil && r.Output != nil {
		r.Can.UseCommands(r.Output)
	}
	launch := func(ctx context.Context, node string) error {
		r.EarlyExits.noteLaunch()
		return launcher.Launch(ctx, node)
	}
	if r.Can.StartAfter == "" {
		return clock.Each(ctx, r.Clock, r.Nodes, launch)
	}
	for i, node := range r.Nodes {
		if i > 0 {
			if err := r.awaitTurn(ctx, launcher, r.Nodes[:i]); err != nil {
				return err
			}
		}
		if err := launch(ctx, node); err != nil {
			return err
		}
	}
	return nil
}

// awaitTurn waits until the node after those that were started may start.
func (r *Run) awaitTurn(ctx context.Context, launcher Launcher, started []string) error {
	pause, _ := time.ParseDuration(r.Can.StartAfter) // 0 for systems.Serving
	if pause == 0 {
		previous := started[len(started)-1]
		return r.awaitStart(ctx, launcher, started, func(ctx context.Context) error { return r.Serves(ctx, previous) })
	}
	clock.Sleep(ctx, r.Clock, pause)
	return ctx.Err()
}

func (r *Run) runOn(ctx context.Context, node string, argv []string) error {
	if r.Output == nil {
		return fmt.Errorf("run %s on %s: this cluster has no commands", argv[0], node)
	}
	_, err := r.Output(ctx, node, argv)
	return err
}

// awaitStart calls wait, and gives up when ctx ends or the limit of the plan is over. started are the nodes that run.
func (r *Run) awaitStart(
	starting context.Context, launcher Launcher, started []string, wait func(context.Context) error,
) error {
	limit := r.startLimit()
	ctx, cancel := r.withLimit(starting, limit)
	defer cancel()
	r.Clock.Go(func() { r.explainSlowStart(ctx, launcher) })
	waiting := clock.Start(ctx, r.Clock, wait)
	ending, stopWaiting := r.Clock.WithGrace(ctx, ReturnLimit, r.longest(limit)+ReturnLimit)
	defer stopWaiting()
	returned, err := waiting.Await(ending)
	if !returned {
		err = fmt.Errorf("a client does not return: %w", ctx.Err())
	}
	if !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	if leaderless := r.explainNoLeader(starting, launcher, started); leaderless != nil {
		return leaderless
	}
	err = r.startErrors.insteadOfRedirect(err)
	err = fmt.Errorf("the cluster did not serve requests within %s of its start (%s): %w",
		limit, stall.ReadyLimitKey, err)
	if silent, ok := errors.AsType[*NodeError](err); ok {
		return fmt.Errorf("%w%s", err, logTail(ctx, launcher, silent.Node))
	}
	return &NodeError{Err: err}
}

const (
	maxAnswerTimeout = 8 * time.Second
	// The pause between two requests to a node that does not serve doubles, because an election can take seconds.
	minReadyPause = 10 * time.Millisecond
	maxReadyPause = 40 * time.Millisecond
)

// Serves waits until a node has served a write and a read. An open port, or a health page that returns OK, does not
// prove that. A follower may refuse requests while another node serves them. Serves is safe for concurrent use.
func (r *Run) Serves(ctx context.Context, node string) error {
	open := clients.Clients{System: r.adapterFor(r.starts.Begin), Cluster: r.Hosts}
	defer open.Close()
	var last error
	timeout := r.AnswerTimeout
	refusing := clock.Never // since when the node refuses requests while another one serves them
	for pause := minReadyPause; ; pause = min(2*pause, maxReadyPause) {
		client, err := open.Of(node)
		if err != nil {
			return err
		}
		err = r.try(ctx, &timeout, func(ctx context.Context) error { return r.writeAndRead(ctx, client.KV) })
		if r.Can.ClientPrograms && errors.Is(err, errNoAnswer) {
			open.Close() // the program was killed, and its next start must not take a part of the timeout
		}
		if err == nil || ctx.Err() == nil {
			r.startErrors.set(node, err)
		}
		if !errors.Is(err, histories.ErrNotSent) {
			r.reached.Store(node, true)
		}
		grace := r.followers.grace(err, len(r.Nodes))
		if grace == 0 {
			refusing = clock.Never
		} else {
			refusing = min(refusing, r.Clock.Now())
		}
		if err == nil || grace > 0 && r.Clock.Now()-refusing > grace {
			r.noteReady(ctx, node, client.KV, err)
			return nil
		}
		if last == nil || ctx.Err() == nil {
			last = err // the error of a canceled try explains nothing: keep the one before
		}
		if errors.Is(last, errors.ErrUnsupported) {
			return fmt.Errorf("%s does not support a request of the workload %s: %w", node, r.Workload.Name(), last)
		}
		if !clock.Sleep(ctx, r.Clock, pause) {
			return &NodeError{Node: node, Err: &notServing{node, fmt.Errorf("%w (%w)", last, ctx.Err())}}
		}
	}
}

// WasReached reports whether a node may have received a request. It is safe for concurrent use.
func (r *Run) WasReached(node string) bool {
	_, reached := r.reached.Load(node)
	return reached
}

// notServing is the error of a node that did not serve requests in time.
type notServing struct {
	node string
	last error
}

func (n *notServing) Error() string { return n.node + " does not serve requests: " + shortText(n.last) }
func (n *notServing) Unwrap() error { return n.last }

// try sends a request outside of the workload. If it has no answer in time, try doubles the timeout: some nodes never
// answer requests that were sent too early, and others, or their clients, are slow.
func (r *Run) try(ctx context.Context, timeout *time.Duration, request func(context.Context) error) error {
	limited, cancel := r.withTimeout(ctx, *timeout)
	defer cancel()
	err := request(limited)
	hasExpired := limited.Err() != nil || errors.Is(err, context.DeadlineExceeded)
	if err == nil || !hasExpired || errors.Is(err, startup.ErrUnfinished) {
		return err
	}
	err = fmt.Errorf("%w within %s", errNoAnswer, *timeout)
	*timeout = max(*timeout, min(2**timeout, maxAnswerTimeout))
	return err
}

var errNoAnswer = errors.New("no answer")

// writeAndRead sends requests that only a working node answers.
func (r *Run) writeAndRead(ctx context.Context, client systems.KV) error {
	err := r.writeOf(1)(ctx, client)
	if err != nil || systems.ClientCapabilitiesOf(client).Probe != nil {
		return err
	}
	return r.readReadyKey(ctx, client)
}
