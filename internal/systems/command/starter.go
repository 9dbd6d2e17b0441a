package command

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/nodes/startup"
	"github.com/capsize-raft/capsize/internal/systems/web"
	"github.com/capsize-raft/capsize/systems"
)

//go:embed starter.yaml
var starter string

// MarkedStarter returns a template for a system file, whose comments refer to the file as path. If keys is not empty,
// it replaces the requests of clients and for the status. The invented values are gaps, so no run accepts the file
// before its user has replaced them.
func MarkedStarter(path, keys string) string {
	if strings.ContainsFunc(path, func(r rune) bool { return !unicode.IsPrint(r) }) { // it would end the comment
		path = strconv.Quote(path)
	}
	text := strings.ReplaceAll(starter, "{{FILE}}", path)
	if keys == "" {
		return text
	}
	before, rest, _ := strings.Cut(text, "# The requests of clients.")
	_, after, _ := strings.Cut(rest, "\n\n")
	_, after, _ = strings.Cut(after, "\n\n") // the status is a request of HTTP too
	if strings.Contains(keys, "\ninstall:") {
		before = installExample.ReplaceAllString(before, "")
	}
	return before + keys + "\n" + after
}

var installExample = lazy.Compile(`#.*\n# install:.*\n\n`)

// Trial is an operation that was sent to a running node, and its outcome according to the file's rules.
type Trial struct {
	Operation string `json:"operation"`
	Outcome   string `json:"outcome"` // ok, fail or info, as in a history
	Meaning   string `json:"meaning"`
	Wrong     string `json:"wrong,omitempty"` // why the outcome is not that of a correct store
}

const trialLimit = 5 * time.Second

// running is a cluster with one node, which is already running.
type running struct {
	clusters.Cluster // nothing else is called
	address          string
}

func (running) Nodes() []string              { return []string{"node"} }
func (r running) Dial(_, _, _ string) string { return r.address }
func (r running) Listen(_, _ string) string  { return r.address }

// TryNode sends each operation of the file to a running node, with a new key.
func TryNode(ctx context.Context, spec *Spec, address string) ([]Trial, error) {
	if at, err := url.Parse(address); err == nil && at.Host != "" {
		address = at.Host
	}
	if _, _, err := net.SplitHostPort(address); err != nil {
		return nil, fmt.Errorf("address of the node: %w; want host:port", err)
	}
	connection, err := (&net.Dialer{Timeout: trialLimit}).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("connect to the node: %w", err)
	}
	_ = connection.Close() // the requests use other connections

	// A client program with a path may have to be built.
	if program := spec.Client.Program; len(program) > 0 && strings.Contains(program[0], "/") {
		if err := spec.install(ctx); err != nil {
			return nil, err
		}
	}
	started := *spec
	started.Ready = nil // the node runs already
	system := &System{spec: &started, web: web.New(), roster: new(roster)}
	system.grpc, err = spec.newGRPCTransport()
	if err != nil {
		return nil, err
	}
	cluster := running{address: address}
	kv, err := system.Open(cluster, "node")
	if err != nil {
		return nil, err
	}
	defer func() { _ = kv.Close() }() // only closes connections
	t := trying{ctx: ctx, key: fmt.Sprintf("capsize-init-%d", time.Now().UnixNano())}
	if spec.Client.hasRegisters() {
		t.registers(kv, spec.Swaps() || len(spec.Client.Program) > 0 && spec.Client.Swaps == nil)
	}
	if described, ok := kv.(byName); ok {
		t.others(described, spec.Client.Queue)
	}
	t.reports(system, cluster)
	return t.trials, nil
}

// trying sends operations to a running node.
type trying struct {
	ctx    context.Context
	key    string
	trials []Trial
}

func (t *trying) try(
	operation string, want histories.Value, refused bool, do func(ctx context.Context) (histories.Reply, error),
) {
	ctx, cancel := context.WithTimeout(t.ctx, trialLimit)
	defer cancel()
	reply, err := do(ctx)
	t.trials = append(t.trials, checkTrial(operation, want, refused, reply, err))
}

func (t *trying) registers(kv systems.KV, swaps bool) {
	key, try := t.key, t.try
	get := func(ctx context.Context) (histories.Reply, error) { return kv.Get(ctx, key) }
	put := func(ctx context.Context) (histories.Reply, error) { return kv.Put(ctx, key, 41) }
	swap := func(ctx context.Context) (histories.Reply, error) { return kv.CompareAndSwap(ctx, key, 41, 42) }
	try("get of a key without a value", histories.Nil, false, get)
	try("put of 41", histories.Nil, false, put)
	try("get after the put", histories.Int(41), false, get)
	if swaps {
		try("cas from 41 to 42", histories.Nil, false, swap)
		try("cas from 41 to 42, which must be refused", histories.Nil, true, swap)
		try("get after the cas", histories.Int(42), false, get)
	}
}

// byName is the interface of clients that perform operations by their names, as package workloads defines it.
type byName interface {
	PerformsAll(workload string) bool
	PerformByName(ctx context.Context, workload, f, key string, value histories.Value) (histories.Reply, error)
}

// example is an operation of a workload, and its result in a correct store.
type example struct {
	workload, f    string
	argument, want histories.Value
}

// examplesWith returns examples in their order.
func examplesWith(key string) []example {
	transaction := func(f string, read histories.Value) histories.Value {
		write := histories.Micro{F: f, Key: f + "-" + key, Value: histories.Int(41)}
		return histories.Micros(write, histories.Micro{F: "r", Key: write.Key, Value: read})
	}
	item := histories.Micro{F: "r", Key: "3", Value: histories.Int(41)}
	return []example{
		{"list-append", "append", histories.Int(41), histories.Nil},
		{"list-append", "append", histories.Int(42), histories.Nil},
		{"list-append", "read", histories.Nil, histories.Ints(41, 42)},
		{"set", "add", histories.Int(41), histories.Nil},
		{"set", "read", histories.Nil, histories.Ints(41)},
		{"counter", "add", histories.Int(1), histories.Nil},
		{"counter", "add-and-get", histories.Int(1), histories.Int(2)},
		{"counter", "read", histories.Nil, histories.Int(2)},
		{"queue", "enqueue", histories.Int(41), histories.Nil},
		{"queue", "enqueue", histories.Int(42), histories.Nil},
		{"queue", "dequeue", histories.Nil, histories.Int(41)},
		{"queue", "read", histories.Nil, histories.Ints(42)},
		{"bank", "transfer", histories.Ints(0, 1, 41), histories.Nil},
		{"bank", "read", histories.Nil, histories.Ints(59, 141, 100, 100, 100)},
		{"ranges", "put", histories.Ints(3, 41), histories.Nil},
		{"ranges", "range", histories.Ints(0, 4), histories.Micros(item)},
		{"list-transactions", "txn", transaction("append", histories.Nil), transaction("append", histories.Ints(41))},
		{"register-transactions", "txn", transaction("w", histories.Nil), transaction("w", histories.Int(41))},
	}
}

// others tries the other workloads, each with its own key.
func (t *trying) others(client byName, queue Queue) {
	for _, e := range examplesWith(t.key) {
		if !client.PerformsAll(e.workload) {
			continue
		}
		key := e.workload + "-" + t.key
		if e.workload == queueWorkload && queue.Keys > 0 {
			key = "queue-1"
		}
		if e.workload == queueWorkload && queue.Drain && e.f == "read" {
			e.f, e.want = "dequeue", histories.Int(42)
		}
		operation := e.workload + ": " + e.f
		if _, single := e.argument.Int(); single {
			operation += " " + e.argument.String()
		}
		t.try(operation, e.want, false, func(ctx context.Context) (histories.Reply, error) {
			return client.PerformByName(ctx, e.workload, e.f, key, e.argument)
		})
	}
}

// reports tries the requests for the role and the state of the node.
func (t *trying) reports(s *System, c clusters.Cluster) {
	ctx, cancel := new(startup.Meter).WithLimit(t.ctx, trialLimit)
	defer cancel()
	if spec := s.spec.Status; spec != nil && spec.Method != "" {
		answers, err := s.askGroups(ctx, c, "node", &spec.call, spec.PerGroup)
		if err == nil {
			answers, err = spec.split(answers, spec.match)
		}
		var roles []string
		for i := 0; err == nil && i < len(answers); i++ {
			var status histories.Status
			status, err = spec.read(answers[i], "node")
			roles = append(roles, status.Role+histories.InTerm(" in term %d", status.Term)+spec.describeIndexes(answers[i]))
		}
		t.report("status", excerpt([]byte(strings.Join(roles, ", "))), err)
	}
	if spec := s.spec.Status; spec != nil && spec.Program {
		status, err := s.statusByAnyMeans(ctx, c, "node")
		t.report("status", status.Role+histories.InTerm(" in term %d", status.Term), err)
	}
	if s.spec.State != nil {
		state, err := s.state(ctx, c, "node")
		meaning := fmt.Sprintf("%v after change %d", state.Parts, state.At)
		if state.Groups != nil {
			meaning = fmt.Sprintf("the states of %d groups", len(state.Groups))
		}
		t.report("state", meaning, err)
	}
}

func (t *trying) report(request, meaning string, err error) {
	trial := Trial{Operation: request, Outcome: histories.OK.String(), Meaning: meaning}
	if err != nil {
		trial.Outcome, trial.Wrong = histories.Info.String(), err.Error()
	}
	t.trials = append(t.trials, trial)
}

// checkTrial compares an outcome with that of a correct store: a value or a refusal.
func checkTrial(operation string, want histories.Value, refused bool, reply histories.Reply, err error) Trial {
	t := Trial{Operation: operation, Outcome: histories.Outcome(err).String()}
	refusal, notLeader := (*histories.Refusal)(nil), (*histories.NotLeader)(nil)
	switch {
	case errors.As(err, &notLeader):
		t.Meaning = err.Error()
		t.Wrong = "the node is not the leader: try another one"
	case errors.As(err, &refusal):
		t.Meaning = err.Error()
		if !refused {
			t.Wrong = "the condition is met"
		}
	case err != nil:
		t.Meaning = err.Error()
		t.Wrong = "no rule for success matches the answer"
	case refused:
		t.Meaning = "done"
		t.Wrong = "the condition is not met"
	default:
		t.Meaning = "the answer has no value"
		if !reply.Value.IsNil() {
			t.Meaning = "value " + reply.Value.String()
		}
		if !reply.Value.Equal(want) {
			t.Wrong = "want the value " + want.String()
		}
	}
	return t
}
