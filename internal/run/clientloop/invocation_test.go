package clientloop

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/nodes/attached"
	"github.com/capsize-raft/capsize/internal/run/clock"
	"github.com/capsize-raft/capsize/workloads"
)

// numbering is a [scripted] client that notes the node and the ID of each request.
type numbering struct {
	*scripted
	node    string
	sendsID bool
	sent    *[]string
}

func (n numbering) Perform(ctx context.Context, op workloads.Op) Answer {
	number := int64(len(*n.sent) + 1)
	if n.sendsID {
		number = attached.TakeID(ctx, number)
	}
	*n.sent = append(*n.sent, fmt.Sprint(n.node, "#", number))
	answer := n.scripted.Perform(ctx, op)
	answer.Node = n.node
	return answer
}

func TestOnlyAnIndeterminateChangeWithAnIDIsRepeated(t *testing.T) {
	lost, failed, refused := errors.New("timeout"), histories.Definite(errors.New("no leader")), new(histories.Refusal)
	for name, c := range map[string]struct {
		f                     string
		isUnstated, withoutID bool
		errs                  []error
		want                  string
	}{
		"a repetition succeeds":   {errs: []error{lost}, want: "n1#1 n2#1: ok after 2"},
		"a repetition is refused": {errs: []error{lost, failed, refused}, want: "n1#1 n2#1 n2#1: fail after 2"},
		"the repetitions fail": {
			errs: []error{lost, failed, failed, failed, failed}, want: "n1#1 n2#1 n2#1 n3#1 n3#1: info after 0",
		},
		"all answers are lost":    {errs: []error{lost, lost, lost}, want: "n1#1 n2#1 n3#1: info after 3"},
		"the request fails":       {errs: []error{failed}, want: "n1#1: fail after 0"},
		"a read":                  {f: "read", errs: []error{lost}, want: "n1#1: info after 0"},
		"without the statement":   {isUnstated: true, errs: []error{lost}, want: "n1#1: info after 0"},
		"a request without an ID": {withoutID: true, errs: []error{lost}, want: "n1#1: info after 0"},
	} {
		synctest.Test(t, func(t *testing.T) {
			answers := &scripted{errs: c.errs}
			var sent []string
			loop := &Loop{
				Nodes: []string{"n1", "n2", "n3"}, Clock: clock.Goroutines{Origin: time.Now()}, OpTimeout: DefaultBackoff.Max / 2,
				Record: func(e histories.Event) histories.Event { return e }, RemovesDuplicates: !c.isUnstated,
				Open: func(home string, _ bool) Client {
					return numbering{scripted: answers, node: home, sendsID: !c.withoutID, sent: &sent}
				},
			}
			done := (&thread{Loop: loop}).perform(t.Context(), loop.Open("n1", false), "n1", workloads.Op{F: c.f})
			if got := fmt.Sprintf("%s: %s after %d", strings.Join(sent, " "), done.Type, done.Attempts); got != c.want {
				t.Errorf("%s: got %q, want %q", name, got, c.want)
			}
		})
	}
}
