package conventions

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/wait"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/run/clientloop"
	"github.com/capsize-raft/capsize/internal/run/marks"
	"github.com/capsize-raft/capsize/systems"
)

const (
	// minRounds is the number of keys for which a field must have the same value to be no data.
	minRounds = 3
	// settleTime lets the followers apply a change.
	settleTime    = 100 * time.Millisecond
	requestLimit  = 2 * time.Second
	electionLimit = 8 * time.Second
	surveyLimit   = 20 * time.Second
)

// Survey sends each request to each node, and compares their answers. It needs no status, because every node is the
// first to be asked in some round. A second survey after a failover shows the fields that name the leader or the term.
func (l *Learner) Survey(ctx context.Context, system systems.System, c clusters.Cluster, own []declared.Request) {
	ctx, cancel := context.WithTimeout(ctx, surveyLimit)
	defer cancel()
	l.surveys++
	changes, reads := requestsOf(marks.Of(systems.CapabilitiesOf(system)), own)
	s := survey{
		clients: clientloop.OpenClients{System: system, Cluster: c, Pinned: true}, reads: reads, number: l.surveys,
		forwards: make(map[string]bool),
	}
	defer s.clients.Close()
	nodes := c.Nodes()
	s.awaitLeader(ctx, nodes, changes)
	for round := range max(minRounds, len(nodes)) {
		first := round % len(nodes)
		s.nodes = slices.Concat(nodes[first:], nodes[:first])
		key := s.unusedKey()
		for _, change := range changes {
			s.offer(ctx, change, key)
		}
		wait.Sleep(ctx, settleTime)
		for _, read := range s.reads {
			s.readEverywhere(ctx, read, key)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.samples = append(s.samples, l.samples...)
}

type survey struct {
	clients clientloop.OpenClients
	// nodes are in the order in which the present round asks them.
	nodes   []string
	reads   []request
	number  int
	used    int
	samples []*sample
	// forwards says for each change whether it has taken effect although its answer looked like an error.
	forwards map[string]bool
}

// unusedValue returns a value above those of the other tests.
func (s *survey) unusedValue() int64 {
	s.used++
	return int64(10_000_000*s.number + s.used)
}

func (s *survey) unusedKey() string { return fmt.Sprint("k", s.unusedValue()) }

// ask returns the last answer to a request, or nil if there is none.
func (s *survey) ask(ctx context.Context, send request, node, key string, value int64) (got *sample) {
	ctx, cancel := context.WithTimeout(ctx, requestLimit)
	defer cancel()
	client, err := s.clients.Of(node)
	if err != nil {
		return nil
	}
	keep := func(answer answers.Received) { got = newSample(answer) }
	send(attached.With(ctx, func(v *attached.Values) { v.OnAnswer = keep }), client.KV, key, value)
	return got
}

// awaitLeader waits while all answers to the changes are errors. The start of the cluster has not waited for that if
// the file takes these errors for successes.
func (s *survey) awaitLeader(ctx context.Context, nodes []string, changes []request) {
	ctx, cancel := context.WithTimeout(ctx, electionLimit)
	defer cancel()
	for {
		isAnswered := false
		for _, change := range changes {
			for _, node := range nodes {
				got := s.ask(ctx, change, node, s.unusedKey(), s.unusedValue())
				if got != nil && !got.hasFailed() {
					return
				}
				isAnswered = isAnswered || got != nil
			}
		}
		if !isAnswered || !wait.Sleep(ctx, settleTime) {
			return
		}
	}
}

// offer sends a change to one node after the other, until one serves it.
func (s *survey) offer(ctx context.Context, change request, key string) {
	var refusals []*sample
	for _, node := range s.nodes {
		value := s.unusedValue()
		got := s.ask(ctx, change, node, key, value)
		if got == nil {
			continue
		}
		s.samples = append(s.samples, got)
		if _, isTested := s.forwards[got.Request]; got.hasFailed() && !isTested {
			s.forwards[got.Request] = s.isShown(ctx, key, value)
		}
		if got.hasFailed() && !s.forwards[got.Request] {
			refusals = append(refusals, got)
			continue
		}
		got.situation = served
		for _, refusal := range refusals {
			refusal.situation = atFollower
		}
		return
	}
}

// isShown reports whether any read at any node shows a value.
func (s *survey) isShown(ctx context.Context, key string, value int64) bool {
	wait.Sleep(ctx, settleTime)
	digits := fmt.Append(nil, value)
	encoded := base64.StdEncoding.AppendEncode(nil, digits)
	for _, node := range s.nodes {
		for _, read := range s.reads {
			got := s.ask(ctx, read, node, key, 0)
			if got != nil && (bytes.Contains(got.Body, digits) || bytes.Contains(got.Body, encoded)) {
				return true
			}
		}
	}
	return false
}

// readEverywhere reads a written key at each node, and a missing key at the nodes that serve the read.
func (s *survey) readEverywhere(ctx context.Context, read request, key string) {
	var all, missing []*sample
	for _, node := range s.nodes {
		if got := s.ask(ctx, read, node, key, 0); got != nil {
			all = append(all, got)
		}
	}
	for _, got := range lists.Filter(all, func(got *sample) bool { return !got.hasFailed() && got.Err == nil }) {
		got.situation = served
		got.survey = s.number
		if absence := s.ask(ctx, read, got.Node, s.unusedKey(), 0); absence != nil {
			absence.situation = ofMissingKey
			missing = append(missing, absence)
		}
	}
	for _, got := range all {
		// A node that answers as for a missing key may only be late.
		isAlike := func(m *sample) bool { return m.Status == got.Status && slices.Equal(m.signs, got.signs) }
		if got.hasFailed() && len(missing) > 0 && !slices.ContainsFunc(missing, isAlike) {
			got.situation = atFollower
		}
	}
	s.samples = slices.Concat(s.samples, all, missing)
}
