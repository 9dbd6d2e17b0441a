package workloads

import (
	"context"

	"github.com/capsize-raft/capsize/histories"
)

// ByName is implemented by clients that are not written for one workload: they perform an operation by its name, as
// the history records it. Such are the clients that a system file describes.
type ByName interface {
	// PerformsAll reports whether the client performs all operations of a workload.
	PerformsAll(workload string) bool
	// PerformByName performs an operation of a workload once. The error has the outcome, as [histories.Outcome]
	// defines it.
	PerformByName(ctx context.Context, workload, f, key string, value histories.Value) (histories.Reply, error)
}

// Composite is implemented by workloads in which an operation may take several requests, such as a final read that is
// repeated until it is complete.
type Composite interface {
	// ClientOf returns a client for [Workload].Perform that sends each request by its name.
	ClientOf(ByName) any
}

func byName(w Workload, client any) (ByName, bool) {
	c, ok := client.(ByName)
	return c, ok && c.PerformsAll(w.Name())
}

// FitsByName reports whether a client performs the operations of a workload by their names.
func FitsByName(w Workload, client any) bool {
	_, ok := byName(w, client)
	return ok
}

// Fits returns an error that says what a client lacks for a workload; nil if it lacks nothing.
func Fits(w Workload, client any) error {
	if _, ok := byName(w, client); ok {
		return nil
	}
	return w.Fits(client)
}

// PerformWith performs an operation of a workload with a client, once.
func PerformWith(ctx context.Context, w Workload, client any, op Op) (histories.Reply, error) {
	named, ok := byName(w, client)
	if !ok {
		return w.Perform(ctx, client, op)
	}
	if composite, ok := w.(Composite); ok {
		return w.Perform(ctx, composite.ClientOf(named), op)
	}
	return named.PerformByName(ctx, w.Name(), op.F, op.Key, op.Value)
}
