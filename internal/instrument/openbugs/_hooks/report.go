// The files of this directory are added to other people's packages. They must compile with Go 1.12's syntax, and have
// no package variables, because all nodes of a simulation would share those.
package hooks

import (
	"strings"
	"sync/atomic"
	"syscall"
	"time"
)

// capsizeCause reports the cause of an open bug in the log of the node.
type capsizeCause struct {
	logged atomic.Value // the time.Time of the last line
}

// strikes reports a cause that is about to do lasting damage. It does not return if the test knows the bug.
func (c *capsizeCause) strikes(name string) {
	if capsizeIsKnown(name) {
		capsizeLog(name, "ends the test")
		select {}
	}
	c.lasts(name)
}

// lasts reports a cause that holds at this moment, at most ten times a second.
func (c *capsizeCause) lasts(name string) {
	if last, ok := c.logged.Load().(time.Time); ok && time.Since(last) < 100*time.Millisecond {
		return
	}
	c.logged.Store(time.Now())
	capsizeLog(name, "occurs")
}

func capsizeIsKnown(name string) bool {
	names, _ := syscall.Getenv("_CAPSIZE_CAUSES")
	return strings.Contains(","+names+",", ","+name+",")
}

func capsizeLog(name, what string) {
	_, _ = syscall.Write(syscall.Stderr, []byte("[capsize: the cause of the open bug "+name+" "+what+"]\n"))
}
