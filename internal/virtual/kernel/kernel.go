//go:build linux

// Package kernel is the operating system of a Go program that runs as the nodes of a cluster in virtual time.
//
// The overlay of the standard library passes the system calls of a [Process] to its methods, and likewise its sockets,
// arguments and environment. TCP goes over a simulated network. Files are real and private to the [Host], but an fsync
// only takes virtual time, and the host can undo what was not synced. Any other system call fails, and is named.
package kernel

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
	"unsafe"

	"github.com/capsize-raft/capsize/internal/base/hooks"
	"github.com/capsize-raft/capsize/internal/virtual/rewrite"
	"github.com/capsize-raft/capsize/simulation/network"
)

// Host is a machine. It outlives its processes, of which it has one at a time.
type Host struct {
	name    string
	root    string // the real directory of all its files
	network *Network

	mu       sync.Mutex // guards the rest, and the host's processes; never held while time passes
	random   *rand.Rand
	disk     disk
	clock    hooks.Clock
	process  *Process
	mappings map[uintptr]uintptr // the lengths of what mmap has returned, by address
	limits   map[string]bool     // see [Host.Limits]
}

// NewHost returns a machine with its files below a directory. A power failure affects those in data, which is relative
// to [Host.Dir]; it must be empty if the power never fails, because recording the writes takes time.
func (n *Network) NewHost(name, root, data string, seed uint64) (*Host, error) {
	h := &Host{
		name: name, root: root, network: n, random: rand.New(rand.NewPCG(seed, 0)), clock: hooks.Clock{Rate: 1, WallRate: 1},
		mappings: make(map[uintptr]uintptr), limits: make(map[string]bool),
		disk: disk{trash: filepath.Join(root, "trash"), writes: make(map[uint64][]write)},
	}
	if data != "" {
		h.disk.data = filepath.Join(h.Dir(), data)
	}
	return h, errors.Join(os.MkdirAll(h.Dir(), 0o755), os.Mkdir(h.disk.trash, 0o755))
}

// Dir returns the working directory of the host's processes.
func (h *Host) Dir() string { return filepath.Join(h.root, "node") }

// Shown returns a real path as the host's processes see it, which is the same in every run.
func (h *Host) Shown(path string) string { return strings.Replace(path, h.root, h.shownRoot(), 1) }

func (h *Host) shownRoot() string { return "/capsize-" + h.name }

// Limits describes what the host's processes did that is not simulated.
func (h *Host) Limits() []string {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Sorted(maps.Keys(h.limits))
}

// Command describes a process. Its functions are called outside the process, and may let time pass.
type Command struct {
	Args, Env []string
	Variables int    // the number of the program's package variables
	Main      func() // the process exits when it returns
	Output    func(line string)
	// Exited is called if the process ends by itself. refused is the first thing that it tried and that cannot be
	// simulated, or empty.
	Exited func(code int, refused string)
}

// Process is one life of a program. Most of its exported methods are for the overlay, which calls them in the process.
type Process struct {
	host      *Host
	command   Command
	life      *hooks.Process
	sockets   *network.Process
	variables []unsafe.Pointer

	// The host's lock guards the rest.
	ended   bool
	cwd     string
	files   map[int]*file
	output  []byte // an incomplete line
	refused string
}

// Start starts the host's next process.
func (h *Host) Start(c Command) {
	p := &Process{
		host: h, command: c, sockets: h.network.links.Process(h.name), variables: make([]unsafe.Pointer, c.Variables),
		cwd: h.Dir(), files: make(map[int]*file),
	}
	p.life = hooks.NewProcess(h.name, p)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.process = p
	p.life.SetClock(h.clock)
	// Many programs seed their timeouts with the time, so no two may start at the same instant.
	delay := time.Duration(h.random.Int64N(int64(maxStartTime)))
	p.life.Go(func() {
		time.Sleep(delay)
		c.Main()
		p.Exit(0)
	})
}

// The virtual time that starting a process and an fsync take at most.
const (
	maxStartTime = 5 * time.Millisecond
	maxSyncTime  = 2 * time.Millisecond
)

// Pause stops the host's process like SIGSTOP.
func (h *Host) Pause() { h.current().life.Pause() }

// Resume ends a pause.
func (h *Host) Resume() { h.current().life.Resume() }

func (h *Host) current() *Process {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.process
}

// SetRate sets how fast the monotonic clock of the host runs.
func (h *Host) SetRate(rate float64) { h.setClock(func() { h.clock.Rate = rate }) }

// SetWall sets how far the wall clock of the host is ahead, and how fast it runs from there.
func (h *Host) SetWall(offset time.Duration, rate float64) {
	h.setClock(func() { h.clock.WallOffset, h.clock.WallRate = offset, rate })
}

func (h *Host) setClock(change func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	change()
	h.process.life.SetClock(h.clock)
}

// Kill ends the host's process, if it has one. Unless lost is empty the power fails too, as in a schedule.
func (h *Host) Kill(lost string) error {
	if p := h.current(); p != nil {
		p.life.Kill()
		p.end()
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if lost == "" || h.disk.data == "" {
		return nil
	}
	return h.disk.losePower(lost, h.random)
}

// Close kills the host's process, and releases the memory that all have mapped.
func (h *Host) Close() error {
	err := h.Kill("")
	for address, length := range h.mappings {
		_, _, _ = syscall.Syscall(syscall.SYS_MUNMAP, address, length, 0) // mmap has returned them
	}
	return err
}

// end closes the sockets and files of the process. It reports whether the process was running.
func (p *Process) end() bool {
	p.sockets.Kill()
	p.host.mu.Lock()
	defer p.host.mu.Unlock()
	for fd := range p.files {
		_ = syscall.Flock(fd, syscall.LOCK_UN) // a mapping of the file would keep the lock
		_ = p.close(fd)
	}
	running := !p.ended
	p.ended = true
	return running
}

// Exit ends the process. It does not return.
func (p *Process) Exit(code int) {
	defer hooks.Leave().Enter()
	p.print(nil)
	if p.end() {
		p.command.Exited(code, p.refused)
	}
	p.life.Kill()
}

// CapsizePanic ends the process as the runtime does after a panic.
func (p *Process) CapsizePanic(cause any) { p.crash(fmt.Sprint("panic: ", cause), "panic(") }

// CapsizeFatal ends the process as the runtime does after the misuse of a lock or a map.
func (p *Process) CapsizeFatal(cause string) { p.crash("fatal error: "+cause, ".fatal(") }

// accidental matches what differs in the stacks of two runs of a seed: the numbers of goroutines, and arguments.
var accidental = regexp.MustCompile(`(?m), synctest bubble \d+| in goroutine \d+$|(^goroutine) \d+|(\()[^()\n]*0x[^()\n]*`)

// crash prints a cause, and the stack from the line on that has the name of the runtime's function.
func (p *Process) crash(cause, function string) {
	head, stack, _ := strings.Cut(accidental.ReplaceAllString(string(debug.Stack()), "$1$2"), "\n")
	if at := strings.Index(stack, function); at >= 0 {
		stack = stack[strings.LastIndexByte(stack[:at], '\n')+1:]
	}
	text := fmt.Sprintf("%s\n\n%s\n%s", cause, head, strings.ReplaceAll(stack, rewrite.Prefix, ""))
	left := hooks.Leave()
	p.print([]byte(text))
	left.Enter()
	p.Exit(2)
}

// maxLine bounds the memory for output without line ends.
const maxLine = 1 << 16

// print passes the complete lines of the process's output on. nil ends an incomplete line.
func (p *Process) print(text []byte) {
	p.host.mu.Lock()
	p.output = append(p.output, text...)
	complete := bytes.LastIndexByte(p.output, '\n') + 1
	if text == nil || len(p.output) > maxLine {
		complete = len(p.output)
	}
	lines, ended := string(p.output[:complete]), p.ended
	p.output = append(p.output[:0], p.output[complete:]...)
	p.host.mu.Unlock()
	for line := range strings.Lines(lines) {
		if !ended {
			p.command.Output(strings.TrimRight(line, "\r\n"))
		}
	}
}

// sync makes a file durable, after some time. The caller holds the host's lock.
func (p *Process) sync(f *file) {
	took := maxSyncTime/10 + time.Duration(p.host.random.Int64N(int64(maxSyncTime*9/10)))
	p.host.mu.Unlock()
	time.Sleep(took)
	p.host.mu.Lock()
	if !p.ended {
		p.host.disk.sync(f.inode)
	}
}

// Variables returns the addresses of the process's package variables, by their numbers.
func (p *Process) Variables() []unsafe.Pointer { return p.variables }

// Args returns the command line.
func (p *Process) Args() []string { return slices.Clone(p.command.Args) }

// Environ returns the environment, which the caller must not change.
func (p *Process) Environ() []string {
	defer p.enter()()
	return p.command.Env
}

// SetEnviron replaces the environment.
func (p *Process) SetEnviron(environ []string) {
	defer p.enter()()
	p.command.Env = environ
}

// Seed returns a seed for the process's random numbers.
func (p *Process) Seed() uint64 {
	defer p.enter()()
	return p.host.random.Uint64()
}

// Refuse records that the process has tried something that fails because it cannot be simulated.
func (p *Process) Refuse(what string) {
	defer p.enter()()
	p.refuse(what)
}

// enter leaves the process and takes the host's lock, until the result is called.
func (p *Process) enter() (leave func()) {
	left := hooks.Leave()
	p.host.mu.Lock()
	return func() {
		p.host.mu.Unlock()
		left.Enter()
	}
}
