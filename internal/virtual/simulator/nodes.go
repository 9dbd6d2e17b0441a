//go:build linux

package simulator

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/logfile"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
	"github.com/capsize-raft/capsize/internal/run/launch"
	"github.com/capsize-raft/capsize/internal/run/phases"
	"github.com/capsize-raft/capsize/internal/run/simulated"
	"github.com/capsize-raft/capsize/internal/virtual/kernel"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// node is a host of the cluster, with the log of its processes.
type node struct {
	clusters.Host // an adapter needs only Name and Dir
	name          string
	host          *kernel.Host
	results       string // the directory for its log and its trace
	file          *os.File
	buffer        *bufio.Writer // of file
	log           *simulated.Log
	process       clusters.Process    // its latest one, as the system describes it
	env           []string            // of its latest process; commands get it too
	files         []clusters.TextFile // that were written for that process
	keyFiles      keyscan.Directory   // in which that process may store keys

	mu       sync.Mutex    // guards the rest
	tail     crashes.Tail  // the last lines of the present process
	asked    bool          // the present process was asked to exit
	restart  *time.Timer   // starts the process after a known finding; nil: it is not waiting for that
	released chan struct{} // is closed when the clients may send again; nil unless a fault holds them
	// hasStopRequest is true once the latest request to exit has reached its process.
	hasStopRequest bool
}

func (n *node) Name() string { return n.name }
func (n *node) Dir() string  { return n.host.Shown(n.host.Dir()) }

// makeDir creates a directory of a process if it is missing, and returns it as the process sees it.
func (n *node) makeDir(dir string) (string, error) {
	below, isBelow := strings.CutPrefix(dir, n.Dir()+"/")
	if !isBelow {
		return n.Dir(), nil
	}
	return dir, os.MkdirAll(filepath.Join(n.host.Dir(), below), 0o755)
}

// openLog creates the file of the log.
func (n *node) openLog() (err error) {
	if err := os.MkdirAll(n.results, 0o755); err != nil {
		return err
	}
	n.file, err = os.Create(filepath.Join(n.results, "db.log"))
	if err != nil {
		return err
	}
	n.buffer = bufio.NewWriterSize(n.file, 1<<16)
	n.log = simulated.NewLog(n.buffer)
	return nil
}

// beginLog begins the output of a new process.
func (n *node) beginLog(process clusters.Process) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.tail = crashes.Tail{}
	n.asked = false
	return n.log.Begin(process)
}

func (n *node) print(line string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.tail.Add(n.log.Print(line))
}

func (n *node) wasAskedToStop() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.asked
}

// exit describes the end of the node's process, and returns the line of the log that gives the reason. Of a crash it
// shows the beginning.
func (n *node) exit(code int) (exit *histories.Exit, cause string) {
	lines := n.lastLines()
	tail := lists.Map(crashes.Excerpt(lines[max(0, crashes.GoCrashStart(lines)):]), withoutAddresses)
	cause, _ = crashes.Reason(tail)
	return &histories.Exit{Code: code, Tail: tail}, cause
}

// heapAddress matches a pointer in a log line.
var heapAddress = regexp.MustCompile(`\b0x[0-9a-f]{9,12}\b`)

// withoutAddresses removes what would give a seed another history each time, because Go places its heap at random. The
// log of the node keeps the addresses.
func withoutAddresses(line string) string { return heapAddress.ReplaceAllString(line, "0x…") }

func (n *node) lastLines() []string {
	defer hooks.Leave().Enter()
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.tail.Lines()
}

// closeLog completes the file of the log, and returns what it lacks.
func (n *node) closeLog() (logfile.Cut, error) {
	cut := n.log.Finish()
	flushErr := n.buffer.Flush()
	closeErr := n.file.Close()
	var timesErr error
	if !secrets.HasKept() { // hiding them moves the lines
		timesErr = n.log.Arrivals().Save(n.file.Name())
	}
	return cut, errors.Join(flushErr, closeErr, timesErr)
}

// saveArtifact copies a file such as a trace to the results, if the node has written it.
func (n *node) saveArtifact(name, copied string) error {
	err := copyFile(filepath.Join(n.host.Dir(), name), filepath.Join(n.results, copied), 0o644)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func copyFile(from, to string, mode os.FileMode) error {
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	return os.WriteFile(to, data, mode)
}

// addNode creates a host and its log.
func (t *test) addNode(name, data string) error {
	seed := t.Seed<<8 + uint64(len(t.hosts.nodes))
	host, err := t.network.NewHost(name, filepath.Join(t.Scratch, name), data, seed)
	if err != nil {
		return err
	}
	host.SetStrictNames(t.StrictNames)
	if t.Faults.Script != nil {
		host.ExpectKeys()
	}
	n := &node{name: name, host: host, results: t.NodeDir[name]}
	t.hosts.nodes[name] = n
	return n.openLog()
}

// install copies the files of the system to the nodes.
func (t *test) install() error {
	files, err := t.described.Files(context.Background())
	if err != nil {
		return err
	}
	for _, file := range files {
		for _, name := range t.Nodes {
			n := t.hosts.nodes[name]
			if err := copyFile(file.Local, n.host.Claim(declared.TargetOf(n.Dir(), file.Name)), file.Mode); err != nil {
				return fmt.Errorf("install %s on %s: %w", file.Name, name, err)
			}
		}
	}
	return nil
}

// start starts a process on a node.
func (t *test) start(name string, process clusters.Process) {
	n := t.hosts.nodes[name]
	n.keyFiles = phases.FilesWithKeys(n, process, &t.system.Can)
	n.process = process
	process = launch.Prepare(&t.Plan, process, &t.system.Can, t.Faults.Steps)
	process.Generation = t.phases.Env.Generation.Load()
	n.cancelRestart()
	if err := n.beginLog(process); err != nil {
		t.observed(histories.Event{F: histories.Lost, Node: name, Error: "its log: " + err.Error()})
	}
	dir, err := n.makeDir(process.Dir)
	if err != nil {
		t.observed(histories.Event{F: histories.Lost, Node: name, Error: "its working directory: " + err.Error()})
	}
	if process.Data != "" && !process.MakesData { // as on a real host
		if err := os.MkdirAll(n.host.Claim(process.Data), 0o755); err != nil {
			t.observed(histories.Event{F: histories.Lost, Node: name, Error: "its data directory: " + err.Error()})
		}
	}
	if err := n.writeFiles(process); err != nil {
		t.observed(histories.Event{F: histories.Lost, Node: name, Error: "its files: " + err.Error()})
	}
	if t.system.Can.Starting != nil {
		t.system.Can.Starting(name)
	}
	n.env = slices.Concat(t.inherited, []string{"PWD=" + dir}, process.Env)
	t.recording.ProcessStarts(name)
	n.host.Start(kernel.Command{
		Args: process.Argv, Env: n.withAssertions(), Dir: dir,
		Variables: t.variables, Main: t.main, Trace: process.Trace, Traced: t.followTrace(name),
		Output: func(line string) {
			n.print(line)
			for text := range logfile.Shown(line) {
				t.phases.Logged(name, text, !t.history.HasBegun(), 0)
				t.nemesis.Happened(schedule.Event{Node: name, Log: text})
			}
		},
		Exited: func(code int, refused string) { t.exited(n, code, refused) },
	})
}
