package harness

import (
	"context"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/run/leaders"
	"github.com/capsize-raft/capsize/nemesis/agent"
	"github.com/capsize-raft/capsize/nemesis/control"
)

const (
	leaderLogPoll = 50 * time.Millisecond
	oldLogTimeout = 5 * time.Second
)

// followLogs reads what the nodes have logged so far, and returns a function that reads on until its context ends.
func (d *deployment) followLogs(ctx context.Context, l *leaders.Inferred) (follow func(context.Context)) {
	var readers []func(ctx context.Context, old bool)
	for _, node := range d.cluster.Nodes() {
		read := d.logReader(node)
		readers = append(readers, func(ctx context.Context, old bool) {
			read(ctx, func(line string) { l.ReadLine(&d.can, node, line, old) })
		})
	}
	ctx, cancel := context.WithTimeout(ctx, oldLogTimeout)
	defer cancel()
	for _, read := range readers {
		read(ctx, true)
	}
	return func(ctx context.Context) {
		var reading sync.WaitGroup
		for _, read := range readers {
			reading.Go(func() {
				for control.Sleep(ctx, leaderLogPoll) {
					read(ctx, false)
				}
			})
		}
		reading.Wait()
	}
}

// logReader returns a function that reads the lines which a node has logged since the previous call.
func (d *deployment) logReader(node string) func(ctx context.Context, each func(line string)) {
	request := agent.Lines{Process: d.process(node).Name}
	return func(ctx context.Context, each func(string)) {
		for more := true; more; {
			reply, err := control.Call(ctx, d.controller, node, request)
			if err != nil {
				return // the controller reports a lost agent
			}
			for _, line := range reply.Lines {
				each(line)
			}
			request.From, more = reply.Next, reply.Size > reply.Next
		}
	}
}
