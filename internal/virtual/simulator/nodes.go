//go:build linux

package simulator

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/loglines"
	"github.com/capsize-raft/capsize/internal/virtual/kernel"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/systems/command"
)

// node is a host of the cluster, with the log of its processes.
type node struct {
	clusters.Host // a system file needs only Dir
	name          string
	host          *kernel.Host
	results       string // the directory for its log and its trace

	mu      sync.Mutex // guards the rest
	file    *os.File
	log     *bufio.Writer
	started bool     // a process has run
	logged  int      // bytes
	tail    []string // the last lines of the present process
}

const (
	maxLog  = 32 << 20 // bytes of a node's log; later lines are only triggers, and the end of a crash
	maxTail = 200      // lines in which the cause of an exit is looked for
	shown   = 20       // lines of an exit in the history
)

func (n *node) Dir() string { return n.host.Shown(n.host.Dir()) }

func (n *node) print(line string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.tail = append(n.tail[max(0, len(n.tail)-maxTail):], line)
	if n.logged >= maxLog {
		return
	}
	if n.logged += len(line) + 1; n.logged >= maxLog {
		line = "capsize: the log is too long, so later lines were dropped"
	}
	_, _ = n.log.WriteString(line + "\n") // Flush reports the error
}

// exit describes the end of the node's process. Of a crash it shows the beginning.
func (n *node) exit(code int) histories.Event {
	n.mu.Lock()
	defer n.mu.Unlock()
	first := slices.IndexFunc(n.tail, func(line string) bool {
		return strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ")
	})
	if first < 0 {
		first = max(0, len(n.tail)-shown)
	}
	exit := &histories.Exit{Code: code, Tail: slices.Clone(n.tail[first:min(len(n.tail), first+shown)])}
	text := fmt.Sprintf("%s exited unexpectedly: %s", n.name, exit)
	if cause, _ := checkers.CauseOf(n.tail); cause != "" {
		text += ": " + cause
	}
	return histories.Event{F: histories.Exited, Node: n.name, Error: text, Exit: exit}
}

func (n *node) lastLines() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.tail) == 0 {
		return ""
	}
	return "; its last log lines:\n    " + strings.Join(n.tail[max(0, len(n.tail)-shown):], "\n    ")
}

// save closes the log, and copies the trace if the system file names one.
func (n *node) save(trace string) error {
	err := errors.Join(n.log.Flush(), n.file.Close())
	if trace != "" {
		failed := copyFile(filepath.Join(n.host.Dir(), trace), filepath.Join(n.results, "trace.jsonl"), 0o644)
		if !errors.Is(failed, fs.ErrNotExist) {
			err = errors.Join(err, failed)
		}
	}
	return err
}

func copyFile(from, to string, mode os.FileMode) error {
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return errors.Join(os.MkdirAll(filepath.Dir(to), 0o755), os.WriteFile(to, data, mode))
}

// addNode creates a host and its log.
func (t *test) addNode(name, data string) error {
	host, err := t.network.NewHost(name, filepath.Join(t.Scratch, name), data, t.Pace.Seed<<8+uint64(len(t.nodes)))
	n := &node{name: name, host: host, results: t.NodeDir[name]}
	if err = errors.Join(err, os.MkdirAll(n.results, 0o755)); err != nil {
		return err
	}
	if n.file, err = os.Create(filepath.Join(n.results, "db.log")); err != nil {
		return err
	}
	n.log, t.nodes[name] = bufio.NewWriterSize(n.file, 1<<16), n
	return nil
}

// install copies the files of the system file to the nodes, except for the program, which need not exist.
func (t *test) install() error {
	first := t.Load.Nodes[0]
	program, _ := filepath.Rel(t.nodes[first].Dir(), t.system.Process(t, first).Argv[0]) // or it is in $PATH
	t.spec.Files = slices.DeleteFunc(t.spec.Files, func(f command.File) bool {
		return filepath.Clean(cmp.Or(f.To, filepath.Base(f.From))) == program
	})
	files, err := t.system.Files(context.Background())
	for _, file := range files {
		for _, n := range t.nodes {
			err = errors.Join(err, copyFile(file.Local, filepath.Join(n.host.Dir(), file.Name), file.Mode))
		}
	}
	return err
}

// start starts a process on a node.
func (t *test) start(name string) {
	n, process := t.nodes[name], t.system.Process(t, name)
	if n.started && t.can.VoteLine != nil { // a vote that was not synced may be repeated
		n.print(loglines.Restart)
	}
	n.mu.Lock()
	n.tail, n.started = nil, true
	n.mu.Unlock()
	n.host.Start(kernel.Command{
		Args: process.Argv, Env: slices.Concat(os.Environ(), []string{"PWD=" + n.Dir()}, process.Env, t.NodeEnv),
		Variables: t.variables, Main: t.main,
		Output: func(line string) {
			n.print(line)
			if t.can.Status == nil {
				t.inferred.ReadLine(&t.can, name, line, !t.hasBegun())
			}
			t.happened(schedule.Event{Node: name, Log: line})
		},
		Exited: func(code int, refused string) { t.exited(n, code, refused) },
	})
}

// The test is also the [clusters.Cluster] that the templates of the system file see.

func (t *test) Nodes() []string                { return t.Load.Nodes }
func (t *test) Host(node string) clusters.Host { return t.nodes[node] }
func (t *test) Dial(_, to, port string) string { return t.Listen(to, port) }

// Listen gives each node an address and ports of its own, so that programs which assume localhost work too. A port that
// the command line does not name has the number of the file, because the program must then know it.
func (t *test) Listen(node, port string) string {
	const first, perNode = 21000, 100
	number, fixed := t.fixedPorts[port]
	if !fixed {
		number = first + perNode*slices.Index(t.Nodes(), node) +
			slices.IndexFunc(t.ports, func(p clusters.Port) bool { return p.Name == port })
	}
	return net.JoinHostPort(t.network.IP(node).String(), strconv.Itoa(number))
}

// findFixedPorts notes the ports that the program does not learn from the system file.
func (t *test) findFixedPorts() {
	first := t.Nodes()[0]
	process := t.system.Process(t, first)
	told := strings.Join(slices.Concat(process.Argv, process.Env), " ")
	for _, port := range t.ports {
		if _, number, _ := net.SplitHostPort(t.Listen(first, port.Name)); !strings.Contains(told, number) {
			t.fixedPorts[port.Name] = port.Number
		}
	}
}
