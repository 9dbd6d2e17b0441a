package deploy

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/checkers/processes"
	"github.com/capsize-raft/capsize/internal/checkers/tracefile"
	"github.com/capsize-raft/capsize/internal/checkers/traces"
	"github.com/capsize-raft/capsize/internal/clusters/scratch"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
)

// nodeCheck checks exits, reported terms and traces of the nodes during the run. It applies the checkers of finished
// runs to the events so far.
type nodeCheck struct {
	d       *Deployment
	started time.Time
	links   *scratch.Dir       // has links to the traces of each node
	traces  *traces.LiveTraces // nil: the system has none, or they are no longer checked
	skipped []string           // parts that are no longer checked

	mu     sync.Mutex
	events []histories.Event // all but those of clients, and the first of these
	served bool              // events has one of a client
}

const (
	nodeCheckInterval = 300 * time.Millisecond
	// nodeCheckShare limits the time for a check: it pauses this many times as long as it took.
	nodeCheckShare = 2
)

func newNodeCheck(d *Deployment) *nodeCheck {
	n := &nodeCheck{d: d, started: time.Now().Add(-d.record.Recorder.Elapsed())}
	d.nodeCheck.Store(n)
	// From other machines the traces arrive at different times, so an event could be missing that explains another one.
	if d.Can.Artifacts == nil || !d.onThisMachine() || d.plan.Known.HasAnomalies() {
		return n
	}
	n.traces = traces.NewLiveTraces()
	if d.sharesClock() {
		n.traces = traces.NewOrderedLiveTraces(d.clock.steady)
	}
	var err error
	n.links, err = scratch.New(os.TempDir(), tracesPrefix)
	n.giveUpTraces(context.Background(), err)
	return n
}

func (n *nodeCheck) close() {
	if n.links != nil {
		_ = n.links.Remove() // the next run removes what remains
	}
}

// add keeps an event that the checkers of nodes need. It does not block.
func (n *nodeCheck) add(e histories.Event) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if e.Process < 0 || !n.served {
		n.served = n.served || e.Process >= 0
		n.events = append(n.events, e)
	}
}

// input returns the run so far.
func (n *nodeCheck) input(traces map[string]string) *checkers.Run {
	n.mu.Lock()
	events := slices.Clip(n.events)
	n.mu.Unlock()
	return verdict.WithFaults(&checkers.Run{
		Nodes: n.d.Cluster.Nodes(), History: events, Traces: traces, Started: n.started, JoinErrors: n.d.Can.JoinErrors,
		Known: n.d.plan.Known.Has,
	})
}

// explains names the faults before a time after which a correct system may violate its guarantees; "" for none.
func (n *nodeCheck) explains(at time.Duration) string {
	for _, broken := range n.input(nil).Breaches {
		if broken.At <= at {
			return broken.String()
		}
	}
	return ""
}

// run checks the nodes until ctx ends or an alarm is raised.
func (n *nodeCheck) run(ctx context.Context, raise func(checkers.Alarm)) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var loops sync.WaitGroup
	for _, check := range []func(context.Context) (checkers.Alarm, bool){n.checkEvents(), foundTwice(n.checkTraces)} {
		loops.Go(func() {
			pause := nodeCheckInterval
			for wait.Sleep(ctx, pause) {
				began := time.Now()
				if alarm, found := check(ctx); found && ctx.Err() == nil {
					raise(alarm)
					cancel()
				}
				pause = max(nodeCheckInterval, nodeCheckShare*time.Since(began))
			}
		})
	}
	loops.Wait()
}

// foundTwice returns a check whose finding must be the same in two calls: the traces of the nodes are read one after
// the other.
func foundTwice(
	check func(context.Context) (checkers.Alarm, bool),
) func(context.Context) (checkers.Alarm, bool) {
	var before string
	return func(ctx context.Context) (checkers.Alarm, bool) {
		alarm, found := check(ctx)
		certain := found && alarm.Why == before
		before = ""
		if found {
			before = alarm.Why
		}
		return alarm, certain
	}
}

// checkEvents returns a check of exits, and without traces of the reported terms. A finding must still hold at the next
// call: the harness may report the loss of a host later than an exit that the loss explains.
func (n *nodeCheck) checkEvents() func(context.Context) (checkers.Alarm, bool) {
	suspected := false
	judges := []checkers.Checker{&processes.Exits{}}
	if n.d.Can.Artifacts == nil && !n.d.plan.Known.HasAnomalies() {
		judges = append(judges, &traces.Invariants{AppliedTerms: n.d.plan.AppliedTerms})
	}
	return func(ctx context.Context) (checkers.Alarm, bool) {
		alarm, found := firstAlarm(ctx, n.input(nil), judges...)
		certain := found && suspected
		suspected = found
		return alarm, certain
	}
}

func (n *nodeCheck) checkTraces(ctx context.Context) (alarm checkers.Alarm, found bool) {
	paths := n.collect(ctx)
	if len(paths) == 0 {
		return alarm, false
	}
	err := n.traces.Read(paths)
	if n.d.generation() > 0 { // the lines may be those of the next one
		n.traces = nil
		return alarm, false
	}
	run := n.input(paths) // with all faults that can have had an effect on the traces
	var evidence *checkers.InvariantsEvidence
	if err == nil {
		evidence, err = n.traces.Evidence(ctx, run)
	}
	if err != nil {
		n.giveUpTraces(ctx, err)
		return alarm, false
	}
	return firstAlarm(ctx, run, &traces.Invariants{Evidence: evidence})
}

func firstAlarm(ctx context.Context, run *checkers.Run, judges ...checkers.Checker) (alarm checkers.Alarm, found bool) {
	for _, result := range judging.JudgeAll(ctx, run, judges) {
		if alarm, found = checkers.AlarmOf(run, &result); found {
			break
		}
	}
	return alarm, found
}

// giveUpTraces ends the check of traces after an error, unless that is the end of the run.
func (n *nodeCheck) giveUpTraces(ctx context.Context, err error) {
	if err != nil && ctx.Err() == nil {
		n.traces, n.skipped = nil, append(n.skipped, "the nodes' traces: "+err.Error())
	}
}

// collect returns the traces that the nodes have written so far.
func (n *nodeCheck) collect(ctx context.Context) map[string]string {
	if n.traces == nil {
		return nil
	}
	traces := make(map[string]string)
	var mu sync.Mutex
	_ = n.d.everyNode(ctx, func(_ context.Context, node string) error {
		dir := filepath.Join(n.links.Path, node)
		if err := n.link(node, dir); err != nil {
			return nil // the next round repeats it
		}
		if trace := tracefile.Find(dir); trace != "" {
			mu.Lock()
			defer mu.Unlock()
			traces[node] = trace
		}
		return nil
	})
	return traces
}

// link links to the artifacts of a node, by the names that a run directory has for them.
func (n *nodeCheck) link(node, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	for name, as := range n.d.Can.Artifacts(node) {
		local := filepath.Join(dir, as)
		if _, unlinked := os.Lstat(local); unlinked != nil {
			if err := os.Symlink(filepath.Join(n.d.Cluster.Host(node).Dir(), name), local); err != nil {
				return err
			}
		}
	}
	return nil
}
