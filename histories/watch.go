package histories

// WatchedUpTo returns the revision after which a watcher continues when this watch has completed: that of its answer,
// the one up to which the node has compacted the changes, or else the one that it has asked for.
func (o Operation) WatchedUpTo() int64 {
	after, _ := o.Input.Int()
	compacted, reported := o.Output.Int()
	switch {
	case o.Type == OK:
		return o.Revision
	case o.Refused && reported:
		return compacted
	}
	return after
}
