//go:build !linux

package agent

// readWatch notices nothing, because the agent runs only on Linux.
type readWatch struct{}

func (readWatch) add(string)     {}
func (readWatch) forget()        {}
func (readWatch) read() []string { return nil }
func (readWatch) close()         {}
