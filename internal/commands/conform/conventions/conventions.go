// Package conventions learns how a server answers, and proposes the lines that its system file lacks.
//
// It recognizes the refusal of a follower, the answer for a missing key, an error with the status of a success, and the
// fields that describe a node. The proposals are guesses, so each names its evidence, and no run uses one until the
// user has put it into the file.
package conventions

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/nodes/answers"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
	"github.com/capsize-raft/capsize/internal/workloads/jsondiff"
)

// Learner collects the answers of one cluster. The zero value is ready for use. Only the context of [Learner.Watch] is
// safe for concurrent use.
type Learner struct {
	mu      sync.Mutex
	samples []*sample
	// watched holds the kinds of errors of which Watch has kept a sample.
	watched map[string]bool
	surveys int
}

// situation is what a survey has found out about an answer.
type situation int

const (
	unexplained situation = iota
	served
	// atFollower means that another node has then served the same request, and that this one has had no effect.
	atFollower
	// ofMissingKey means that the key was never written, and that the node serves the same read of a written key.
	ofMissingKey
)

// sample is an answer with its circumstances.
type sample struct {
	answers.Received
	// fields is the body if that is an object in JSON.
	fields   map[string]any
	signs    []sign
	outcomes map[string]string
	// mayHaveActed is true for an error whose words allow that the node has accepted the request.
	mayHaveActed bool
	situation    situation
	// survey is the number of the survey that has read a written key with this answer, and otherwise 0.
	survey int
}

func newSample(answer answers.Received) *sample {
	answer.Body = []byte(secrets.Hide(string(answer.Body)))
	document, isJSON := jsondiff.Parse(answer.Body)
	s := &sample{Received: answer, outcomes: outcomesOf(document)}
	s.fields, _ = document.(map[string]any)
	switch _, isText := document.(string); {
	case len(answer.Body) > maxErrorBytes:
	case isJSON && !isText:
		s.signs = signsOfObject(s.fields)
	default:
		s.signs = signsOfBody(string(answer.Body))
	}
	// Only the texts count, because a field such as commit_index may be in every answer.
	s.mayHaveActed = s.hasFailed() && afterAccepting.Match(fieldName.ReplaceAll(s.Body, nil))
	return s
}

var (
	// afterAccepting matches the words of a node that may have accepted a request before it failed.
	afterAccepting = lazy.Compile(`(?i)lost|any ?more|no longer|step(ped|ping)|time[d _-]*out|deadline|commit|forward`)
	fieldName      = lazy.Compile(`"\w+" *:`)
)

// hasFailed reports whether an answer looks like an error, whatever the rules of the file say.
func (s *sample) hasFailed() bool {
	return !answers.IsSuccess(s.Status) || len(s.patterns(saysNotLeader, saysNoLeader, hasError)) > 0
}

// quote returns the node and its answer for a comment.
func (s *sample) quote() string {
	const longest = 100
	body := words.SafeLine(strings.TrimSpace(string(s.Body)), longest)
	return strings.TrimSpace(fmt.Sprintf("%s answered %s %s", s.Node, answers.StatusName(s.Status), body))
}

// maxWatched bounds the kinds of errors that Watch keeps, and maxErrorBytes is the size above which an answer is taken
// for data.
const (
	maxWatched    = 1000
	maxErrorBytes = 4096
)

// Watch returns a context from whose requests the learner keeps each kind of error. Some errors occur only while the
// cluster starts, or during a fault.
func (l *Learner) Watch(ctx context.Context) context.Context {
	l.watched = make(map[string]bool)
	keep := func(answer answers.Received) {
		if len(answer.Body) > maxErrorBytes {
			return
		}
		s := newSample(answer)
		if !s.hasFailed() {
			return
		}
		kind := fmt.Sprint(s.Request, s.Status, s.Means, s.signs)
		l.mu.Lock()
		defer l.mu.Unlock()
		if !l.watched[kind] && len(l.watched) < maxWatched {
			l.watched[kind] = true
			l.samples = append(l.samples, s)
		}
	}
	return attached.With(ctx, func(v *attached.Values) { v.OnAnswer = keep })
}
