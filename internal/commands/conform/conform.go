// Package conform tests an adapter. A run's verdict is meaningful only if the adapter is correct: a client that reports
// a timeout as a failure, or sends a request twice, makes a correct system look inconsistent.
//
// [Run] tests an adapter in two ways. It first sends single requests to one cluster, and lets the nemesis perform
// single steps there. It then tests what the clients report while the leader fails. That takes many requests, so each
// of those guarantees is a script in an ordinary run, with a history and a report.
package conform

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems"
)

// target is a running system, with the functions that control its nodes.
type target struct {
	// The Model of the claims is empty unless the system promises less than linearizability for its reads.
	harness.Claims
	System  systems.System
	Cluster clusters.Cluster
	// Status asks a node for its role and term. Nil: the system does not report them.
	Status func(ctx context.Context, node string) (histories.Status, error)
	// Linked reports whether a node has connected to another through a link, which partitions cut.
	Linked func(ctx context.Context) (bool, error)
	// Serves waits until all nodes are ready and one has served. After an error it names a node that is not ready.
	Serves func(ctx context.Context) (node string, err error)
	Limit  time.Duration // for a node to serve requests after its start
	// Log calls each with the lines of a node's log, as far as they can be read. Nil: there are no logs.
	Log func(ctx context.Context, node string, each func(line string))
	// Storage reports where a node has written. Nil: the nodes have no data directory.
	Storage func(ctx context.Context, node string) (histories.Storage, error)
	// Try performs one step of a fault, and returns the events that it has caused, or what the system lacks for it. It
	// calls meanwhile before it heals the fault, unless that is nil or the fault has not taken effect.
	Try func(ctx context.Context, step schedule.Step, meanwhile func()) (events []histories.Event, lack string, err error)
	// Described is true for the system of a file, whose maintenance and changes of the members are then tested too.
	Described bool
	// AmbiguousFollowers is true if followers answer writes with an error that does not prove a failure.
	AmbiguousFollowers bool
}

// Outcome is the result of testing a guarantee.
type Outcome string

// The outcomes.
const (
	Kept     Outcome = "kept"
	Broken   Outcome = "broken"
	Untested Outcome = "untested" // the system or its client does not have the feature, or the test needs a broken one
	Warning  Outcome = "warning"  // it appears to be broken, but that is not proven
	// Next is no result of a test. It proposes a key for the system file.
	Next Outcome = "next"
)

// Finding is the result of one guarantee.
type Finding struct {
	Guarantee string  `json:"promise"`
	Meaning   string  `json:"meaning"`
	Outcome   Outcome `json:"outcome"`
	Seen      string  `json:"seen"`
	// Lines is YAML that the system file lacks. Each of its lists replaces that of the file.
	Lines string `json:"lines,omitempty"`
	// Report is the page of the run that has broken the guarantee. It is empty unless a script has tested it.
	Report string `json:"report,omitempty" mask:"-"`

	// explains has the later guarantees whose tests cannot pass, because the system lacks this one.
	explains []string
}

// guarantee is a guarantee of an adapter, with its test.
type guarantee struct {
	name, meaning string
	test          func(ctx context.Context, b *bench) (Outcome, string)
}

// withoutFaults and withFaults are tested in this order, with the workloads between them. The latter wait until all
// nodes serve requests again.
var withoutFaults = []guarantee{
	{readsGuarantee, "after a node has acknowledged a write, every node returns its value", readsSeeWrites},
	{"links-are-used", "nodes connect to each other through links, on which faults are injected", linksAreUsed},
	{nilGuarantee, "a read of a key that was never written returns no value and no error", nothingIsNil},
	{
		"compare-and-swap", "compare-and-swap changes the expected value only; otherwise it is refused and changes nothing",
		compareAndSwap,
	},
	{"revisions", "each change of a key increases its revision, and a read returns the revision of its value", revisions},
	{"states-agree", "nodes that have applied the same changes report the same state", statesAgree},
	{"leader-and-term", "nodes report the leader and its term", leaderAndTerm},
	{"log-indexes", "a status has the index of the last entry, committed or not, and the commit index", logIndexes},
	{"one-request", "a request without an answer is indeterminate, and the client does not retry it", oneRequest},
}

// ofRegisters are the guarantees that a system without registers does not have.
var ofRegisters = []string{"compare-and-swap", "revisions"}

// ofSwaps are the guarantees whose tests send a compare-and-swap.
var ofSwaps = []string{"compare-and-swap", "swap-is-atomic"}

var withFaults = []guarantee{
	{"time-out-is-unknown", "an operation returns at its deadline, and a write is then indeterminate", timeoutIsUnknown},
	{"restart", "a killed node serves requests after a restart", restart},
	{dataGuarantee, "acknowledged writes survive a kill and restart of all nodes", dataStays},
	{
		"refused-is-fail", "a request that could not be sent, because the node is down, is a definite failure", refusedIsFail,
	},
	{"new-leader", "after the leader is killed, another node reports that it leads", newLeader},
	{"data-is-reached", "a node keeps its state in the directory that disk faults reach", dataIsReached},
	{"orderly-end", "a node exits within 5 s of SIGTERM, because a SIGKILL can truncate its log", orderlyEnd},
	{"groups-are-declared", "the adapter describes every Raft group of a node", groupsAreDeclared},
}

// checkTarget tests the guarantees that are no scripts, and calls report with each finding.
func checkTarget(ctx context.Context, target target, report func(Finding)) ([]Finding, error) {
	relays := newRelays(target.Cluster)
	defer relays.close()
	can := systems.CapabilitiesOf(target.System)
	b := &bench{target: target, capabilities: can, marks: marks.Of(can), relays: relays}
	var findings []Finding
	all := slices.DeleteFunc(slices.Clone(withoutFaults), func(g guarantee) bool {
		return !b.marks.InRegisters() && slices.Contains(ofRegisters, g.name)
	})
	if target.Described && can.Limits.ValueBytes > 0 {
		all = append(all, ofLargeValues)
	}
	if target.Deletes {
		all = append(all, ofDeletes)
	}
	for _, w := range target.Workloads {
		all = append(all, ofWorkload(w))
	}
	all = append(all, withFaults...)
	if can.Ready != nil {
		all = append(all, ofReadiness)
	}
	for _, g := range slices.Concat(all, describedOf(&target), changesOf(&target), emergenciesOf(&target)) {
		finding := b.test(ctx, g, findings)
		if err := ctx.Err(); err != nil {
			return findings, err
		}
		findings = append(findings, finding)
		report(finding)
	}
	return findings, nil
}

const (
	operationLimit = 2 * time.Second
	retryLimit     = 5 * time.Second // for operations on a cluster without faults
	drainLimit     = 30 * time.Second
	retryInterval  = 50 * time.Millisecond
)

// bench is the environment of the tests.
type bench struct {
	target
	capabilities systems.Capabilities
	marks        marks.Marks // are the puts of the tests, and the reads of what these have written
	unfinished   *sequence   // of the workload of the marks, without its final reads
	relays       *relays
	keys         int
	values       int64

	isSilent bool   // a node did not serve when all were last waited for
	outage   string // the guarantee whose test has left the cluster so; empty: none
}

// key returns an unused key, unless the system has fixed ones.
func (b *bench) key() string {
	b.keys++
	return b.marks.Key(fmt.Sprintf("conform-%d", b.keys))
}

// value returns an unused value.
func (b *bench) value() int64 {
	b.values++
	return 7_000_000 + b.values
}

// client adds a deadline to the operations of a client.
type client struct {
	*leaderClient
	marks marks.Marks
}

func (b *bench) open(node string) (client, error) { return b.openIn(b.Cluster, node) }

func (b *bench) openIn(cluster clusters.Cluster, node string) (client, error) {
	kv, err := openLeaderClient(b.System, cluster, node)
	if err != nil {
		return client{}, fmt.Errorf("open a client of %s: %w", node, err)
	}
	kv.movesOn = b.AmbiguousFollowers
	return client{kv, b.marks}, nil
}

func (c client) close() { _ = c.Close() } // nothing is lost with a connection

func (c client) put(ctx context.Context, key string, value int64) (histories.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, operationLimit)
	defer cancel()
	return c.marks.Write(ctx, c.leaderClient, key, value)
}

// find reports whether a key has the value of a put, and returns what it has.
func (c client) find(ctx context.Context, key string, value int64) (found bool, has histories.Value, err error) {
	limit := operationLimit
	if c.marks.Takes() {
		limit = drainLimit
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return c.marks.Find(ctx, c.leaderClient, key, value)
}

func (c client) get(ctx context.Context, key string) (histories.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, operationLimit)
	defer cancel()
	return c.marks.Read(ctx, c.leaderClient, key)
}

func (c client) swap(ctx context.Context, key string, expected, replacement int64) (histories.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, operationLimit)
	defer cancel()
	return c.CompareAndSwap(ctx, key, expected, replacement)
}

// retry repeats a test that returns an error, since an election may be in progress. The test must use new keys each
// time.
func retry(ctx context.Context, test func() (Outcome, string, error)) (Outcome, string) {
	for end := time.Now().Add(retryLimit); ; wait.Sleep(ctx, retryInterval) {
		outcome, seen, err := test()
		if err == nil {
			return outcome, seen
		}
		if errors.Is(err, marks.ErrUnknown) {
			return Untested, err.Error()
		}
		if ctx.Err() != nil || time.Now().After(end) {
			return result(Broken, "failed for %s without any fault: %v", retryLimit, err)
		}
	}
}

// waitReady waits until all nodes serve requests again.
func (b *bench) waitReady(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, b.Limit)
	defer cancel()
	node, err := b.Serves(limited)
	b.isSilent = err != nil
	if err == nil {
		return nil
	}
	if limited.Err() != nil {
		err = fmt.Errorf("after %s (%s): %w", b.Limit, faultspec.ReadyLimitKey, err)
	}
	return fmt.Errorf("%w%s", err, b.lastWords(ctx, node))
}

func result(outcome Outcome, format string, args ...any) (Outcome, string) {
	return outcome, fmt.Sprintf(format, args...)
}
