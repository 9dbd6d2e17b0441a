package rundir

import "context"

type replacingKey struct{}

// BeforeReplacing returns a context for which [WillReplace] calls notify. A command uses it so that Ctrl-C ends a check
// either before it has changed a stored run, or not at all.
func BeforeReplacing(ctx context.Context, notify func()) context.Context {
	return context.WithValue(ctx, replacingKey{}, notify)
}

// WillReplace must be called before a check replaces the first result of a stored run.
func WillReplace(ctx context.Context) {
	if notify, isSet := ctx.Value(replacingKey{}).(func()); isSet {
		notify()
	}
}
