//go:build linux

// Package kernel is the operating system of a Go program that runs as the nodes of a cluster in virtual time.
//
// The overlay of the standard library passes the system calls of a [Process] to its methods, and likewise its waits for
// descriptors, its signal handlers, arguments and environment. Sockets and pipes exist only in memory, and TCP and UDP
// go over a simulated network. Files are real and private to the [Host], but an fsync only takes virtual time, and the
// host can undo what was not synced. Any other system call is refused, and named.
//
// Linux is the reference for every result. Where it leaves a choice, as for the numbers of inodes or the order of a
// directory, the result depends only on the seed, and not on the machine.
package kernel

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/capsize-raft/capsize/internal/instrument/hooks"
)

// Host is a machine. It outlives its processes, of which it has one at a time.
type Host struct {
	name    string
	root    string // the real directory of all its files, without symbolic links
	network *Network
	starved atomic.Pointer[starvation] // nil unless its processor is limited
	delays  atomic.Pointer[delays]     // nil unless some of its goroutines are delayed

	mu       sync.Mutex // guards the rest, and the host's processes; never held while time passes
	random   *rand.Rand
	disk     disk
	clock    hooks.Clock
	process  *Process
	running  map[int]*Process // that one and the helpers, by ID
	starts   int              // of processes so far
	hasLinks bool             // a symbolic link was created
	removed  map[string]bool  // the files of this machine that the host no longer sees
	bound    map[binding]*socket
	unmapped []mapping       // of processes that have ended; their goroutines may have used them a little longer
	limits   map[string]bool // see [Host.Limits]
}

// NewHost returns a machine with its files below a directory. Faults of the disk affect the files in data, which is
// relative to [Host.Dir]. It should be empty if there are no such faults, because recording the writes takes time.
func (n *Network) NewHost(name, root, data string, seed uint64) (*Host, error) {
	for _, dir := range []string{workingDir, trashDir} {
		if err := os.MkdirAll(filepath.Join(root, dir), 0o755); err != nil {
			return nil, fmt.Errorf("create the directories of %s: %w", name, err)
		}
	}
	root, err := filepath.EvalSymlinks(root)
	if err != nil {
		return nil, fmt.Errorf("resolve the directory of %s: %w", name, err)
	}
	h := &Host{
		name: name, root: root, network: n, random: rand.New(rand.NewPCG(seed, 0)), clock: hooks.Clock{Rate: 1, WallRate: 1},
		removed: make(map[string]bool), bound: make(map[binding]*socket), limits: make(map[string]bool),
		running: make(map[int]*Process),
		disk: disk{
			trash: filepath.Join(root, trashDir), inodes: make(map[identity]*inode), truncated: make(map[*inode]uint64),
			directories: make(map[string]*directory),
		},
	}
	if filepath.IsAbs(data) {
		h.disk.data = h.private(data)
	} else if data != "" {
		h.disk.data = filepath.Join(h.Dir(), data)
	}
	n.add(h)
	return h, nil
}

// Limits describes what the host's processes did that is not simulated.
func (h *Host) Limits() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Sorted(maps.Keys(h.limits))
}

// Pause stops the host's process like SIGSTOP.
func (h *Host) Pause() { h.current().life.Pause() }

// Resume ends a pause.
func (h *Host) Resume() { h.current().life.Resume() }

// Runs reports whether the host has a process that has not ended.
func (h *Host) Runs() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.process != nil && !h.process.ended
}

func (h *Host) current() *Process {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.process
}

// Kill ends the host's process, if it has one. Unless lost is empty the power fails too, as in a schedule.
func (h *Host) Kill(lost string) error {
	if p := h.current(); p != nil {
		p.life.Kill()
		if lost != "" {
			h.network.links.DiscardUnsent(h.name)
		}
		p.end()
		p.dropVariables()
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if lost == "" || h.disk.data == "" {
		return nil
	}
	defer h.disk.keys.AllChanged()
	return h.disk.losePower(lost, h.random, h.network.recorder)
}

// Close kills the host's process, and releases the memory that all have mapped.
func (h *Host) Close() error {
	err := h.Kill("")
	for _, m := range h.unmapped {
		m.unmap()
	}
	h.unmapped = nil
	return errors.Join(err, h.disk.flushFailure)
}
