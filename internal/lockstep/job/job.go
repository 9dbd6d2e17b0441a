// Package job has what a supervisor is asked to do, and what it answers. Both cross the border of a process as JSON.
package job

import (
	"time"

	"github.com/capsize-raft/capsize/internal/nodes/calls"
)

// Root is a directory in memory that only the supervised programs see. The first program starts in it.
const Root = "/run/capsize"

// LinkRoot is the directory that has the [Job.Links].
const LinkRoot = "/run/capsize-links"

// Job is a program to run under a supervisor.
//
// Every byte that the program can see may change its run. So a caller that wants to repeat a run passes the same
// arguments and environment, and uses Files, Mounts and Links to hide the paths that differ.
type Job struct {
	Argv []string // the first is the path of the program
	Env  []string
	// Seed chooses the order of the threads, and all random bytes.
	Seed uint64
	// Start is what the wall clock shows at first.
	Start time.Time
	// Files has the contents of files to create in [Root], by name.
	Files map[string][]byte
	// Mounts has files and directories of this machine that appear in [Root], by their names there.
	Mounts map[string]string
	// Links has the targets of symbolic links in [LinkRoot], by their names there.
	Links map[string]string
	// Hosts is the directory that has a directory for each host, with the logs that the programs ask to be followed.
	Hosts string
	// SavedLogs, unless it is empty, has a directory for each host too, to which the first program copies these logs. The
	// supervisor adds the times of their lines, and copies them itself if it gives up.
	SavedLogs string
	// ServesFUSE lets the programs serve file systems to each other below [Root], which makes every operation on a file
	// slower. A server must not allow asynchronous reads.
	ServesFUSE bool
	// Trace is a file that gets a line for each system call. The first line in which two traces differ shows what has
	// entered a run from outside.
	Trace string
	// Watch is nil unless the job repeats a failed test to find the calls of its cause. Its nodes are the hosts.
	Watch *calls.Watch
	// Inspection, if not nil, ends the run early.
	Inspection *Inspection
	// OnProgress, if not nil, is called whenever the clock has skipped about a tenth of a second, because all threads
	// were waiting. It is not called while the programs keep each other busy, as with an endless flood of messages.
	OnProgress func() `json:"-"`
}

// Inspection hands processes to a debugger.
type Inspection struct {
	// At is the time of the wall clock at which all threads stop for good.
	At time.Time
	// Directory selects the processes that work in it or below it.
	Directory string
	// Command is run with the terminal of the caller, and gets a process ID as its last argument. It is that of the
	// selected process which was about to run. If none was, it is the youngest of those with the most threads, which is
	// rarely a start script.
	Command []string
}

// Result describes a run that has ended.
type Result struct {
	// Status is the exit status of the first program, or 128 plus the number of the signal that has ended it.
	Status int
	// Output is the end of what the programs have written to the standard output and error of the first one.
	Output string
	// Elapsed is the virtual time of the run.
	Elapsed time.Duration
	// Calls is the number of times that a thread has stopped, and Digest is a hash of these stops and their times.
	Calls, Digest uint64
	// Refused lists the system calls that have failed although Linux has them, each with its program.
	Refused string
	// Moments has what the watch of the job has found.
	Moments []calls.Moment
	// WasInspected is true if the [Inspection] has ended the run.
	WasInspected bool
	// Failure says why the supervisor has given up, and Unavailable why it could not begin on this machine.
	Failure, Unavailable string
	// HungHost names the host on which a thread has hung, if that is the Failure.
	HungHost string
	// LacksNamespaces is true if the supervisor is unavailable because it could not set up its namespaces.
	LacksNamespaces bool
}
