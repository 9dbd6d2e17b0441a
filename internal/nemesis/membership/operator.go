package membership

import "context"

// Operator does to the nodes what a restore or a rebuild of the cluster needs, and keeps the members up to date. It
// belongs to one step, beside which no other is active.
type Operator struct {
	members *Members
	step    int
	stop    func(ctx context.Context, node string, step int) error
}

// Operators returns a function that gives the operator of a step. stop is like [Processes].TakeOver, but asks the
// process to exit, and kills it only if it does not.
func (m *Members) Operators(stop func(ctx context.Context, node string, step int) error) func(step int) *Operator {
	return func(step int) *Operator { return &Operator{members: m, step: step, stop: stop} }
}

// Kill kills the process of a node, if it has one.
func (o *Operator) Kill(ctx context.Context, node string) error {
	_, err := o.members.processes.TakeOver(ctx, node, o.step)
	return err
}

// Stop ends the process of a node in an orderly way.
func (o *Operator) Stop(ctx context.Context, node string) error { return o.stop(ctx, node, o.step) }

// Discard kills a node and removes its data. It must join the cluster then, unless it is a founder of the next one.
func (o *Operator) Discard(ctx context.Context, node string) error {
	return o.members.forget(ctx, node, o.step)
}

// Found makes nodes the first members of a new cluster. They are started like the nodes of the first one, and may have
// the IDs of earlier members.
func (o *Operator) Found(nodes ...string) {
	for _, name := range nodes {
		o.members.node(name, func(n *node) { *n = node{} })
	}
}

// Start starts the process of a node.
func (o *Operator) Start(ctx context.Context, node string) error {
	return o.members.processes.Restart(ctx, node, o.step)
}

// AwaitServing waits until a node serves, its process ends, or the limit for that is over.
func (o *Operator) AwaitServing(ctx context.Context, node string) error {
	return o.members.processes.AwaitServing(ctx, node)
}

// Join makes a voter of a node whose data was discarded, and returns the evidence.
func (o *Operator) Join(ctx context.Context, node string) (string, error) {
	return o.members.Release(ctx, node, Request{Step: o.step})
}
