//go:build linux

package kernel

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"time"
	"unsafe"

	"github.com/capsize-raft/capsize/internal/instrument/hooks"
	"github.com/capsize-raft/capsize/internal/simulation/network"
	"github.com/capsize-raft/capsize/internal/virtual/protocol"
)

// Command describes a process. Its functions are called outside the process, and may let time pass.
type Command struct {
	Args, Env []string
	Dir       string // the working directory as the process sees it; empty: that of the host
	Variables int    // the number of the program's package variables
	Main      func() // the process exits when it returns
	Output    func(line string)
	// Traced gets whatever the process writes to the file Trace, which is a path as the process sees it. It may be nil.
	Trace  string
	Traced func(written []byte)
	// Exited is called if the process ends by itself, or with 128 plus the number of a signal that it does not handle.
	// refused describes a call that cannot be simulated and may have caused the exit, or is empty.
	Exited func(code int, refused string)
}

// Process is one life of a program. Most of its exported methods are for the overlay, which calls them in the process.
type Process struct {
	host      *Host
	id        int
	command   Command
	life      *hooks.Process
	sockets   *network.Process
	variables []unsafe.Pointer
	started   time.Time

	// The host's lock guards the rest.
	ended       bool
	wall, mono  clock
	cwd         string // as the process sees it
	umask       uint32
	descriptors map[int]*description
	mappings    []mapping
	signals     signalHandlers
	refusals    []refusal
	output      []byte // an incomplete line
	lastWrite   []byte // to the output
}

// maxStartTime is the virtual time that starting a process takes at most.
const maxStartTime = 5 * time.Millisecond

// errEnded is the result of a call during which the process has ended. The program does not continue for long.
const errEnded = syscall.EIO

// Start starts the host's next process.
func (h *Host) Start(c Command) {
	p := h.newProcess(c)
	h.mu.Lock()
	if h.process != nil && h.process.ended {
		h.process.dropVariables()
	}
	h.process = p
	h.mu.Unlock()
	p.start()
}

func (p *Process) start() {
	h := p.host
	h.mu.Lock()
	defer h.mu.Unlock()
	// Many programs seed their timeouts with the time, so no two may start at the same instant.
	delay := time.Duration(h.random.Int64N(int64(maxStartTime)))
	p.life.Go(func() {
		time.Sleep(delay)
		p.command.Main()
		p.Exit(0)
	})
}

func (h *Host) newProcess(c Command) *Process {
	now := time.Now()
	p := &Process{
		host: h, command: c, sockets: h.network.links.Process(h.name), variables: make([]unsafe.Pointer, c.Variables),
		started: now, mono: clock{since: now, base: now}, cwd: cmp.Or(c.Dir, h.Shown(h.Dir())), umask: 0o022,
		descriptors: make(map[int]*description),
	}
	p.life = hooks.NewProcess(h.name, p)
	p.descriptors[syscall.Stdin] = newDescription(device{read: readNothing}, syscall.O_RDONLY)
	p.descriptors[syscall.Stdout] = newDescription(output{p}, syscall.O_WRONLY)
	p.descriptors[syscall.Stderr] = newDescription(output{p}, syscall.O_WRONLY)
	h.mu.Lock()
	defer h.mu.Unlock()
	p.id = firstProcessID + h.starts
	h.starts++
	h.running[p.id] = p
	p.setClock(h.clock)
	return p
}

// end closes the descriptors of the process. It reports whether the process was running.
func (p *Process) end() bool {
	p.host.mu.Lock()
	defer p.host.mu.Unlock()
	if p.ended {
		return false
	}
	p.ended = true
	delete(p.host.running, p.id)
	for _, m := range p.mappings {
		m.view().release()
	}
	p.host.unmapped = append(p.host.unmapped, p.mappings...)
	for _, fd := range slices.Sorted(maps.Keys(p.descriptors)) {
		if f, isFile := p.descriptors[fd].object.(*file); isFile {
			f.unlock()
		}
		p.descriptors[fd].close()
	}
	p.sockets.Kill()
	p.host.disk.rulesChanged.happen()
	return true
}

// Exit ends the process. It does not return.
func (p *Process) Exit(code int) {
	defer hooks.Leave().Enter()
	p.print(nil)
	if p.end() {
		p.command.Exited(code, p.suspectedRefusal())
	}
	p.life.Kill()
}

// CapsizePanic ends the process as the runtime does after a panic.
func (p *Process) CapsizePanic(cause any) { p.crash(fmt.Sprint("panic: ", cause), "panic(") }

// CapsizeFatal ends the process as the runtime does after the misuse of a lock, a map or an address.
func (p *Process) CapsizeFatal(cause string) { p.crash("fatal error: "+cause, ".fatal(") }

// accidental matches what differs in the stacks of two runs of a seed: the numbers of goroutines, and arguments.
var accidental = regexp.MustCompile(
	`(?m), synctest bubble \d+| in goroutine \d+$|(^goroutine) \d+|(\()[^()\n]*0x[^()\n]*`)

// ownFrames matches the frames through which the simulation has called the program, or has taken its stack.
var ownFrames = regexp.MustCompile(`(?m)^(.*\n\t.*/capsize\.init\.go:|` +
	`.*/(kernel\.\(\*Process\)\.(start|crash|CapsizeFatal)|hooks\.\(\*Process\)\.Go|debug\.Stack\().*\n).*\n`)

// crash prints a cause, and the stack from the line on that has the name of the runtime's function.
func (p *Process) crash(cause, function string) {
	head, stack, _ := strings.Cut(accidental.ReplaceAllString(string(debug.Stack()), "$1$2"), "\n")
	if at := strings.Index(stack, function); at >= 0 {
		stack = stack[strings.LastIndexByte(stack[:at], '\n')+1:]
	}
	stack = protocol.RestoreNames(ownFrames.ReplaceAllString(stack, ""))
	text := fmt.Sprintf("%s\n\n%s\n%s", cause, head, stack)
	left := hooks.Leave()
	p.print([]byte(text))
	left.Enter()
	p.Exit(2)
}

// output is the standard output or error of a process.
type output struct{ process *Process }

func (output) receive([]byte) (int, error) { return 0, syscall.EBADF }
func (output) close()                      {}

func (o output) send(b []byte) (int, error) {
	if len(b) > 0 {
		o.process.unlocked(func() { o.process.print(b) })
	}
	return len(b), nil
}

// maxLine bounds the memory for output without line ends.
const maxLine = 1 << 16

// print passes the complete lines of the process's output on. nil ends an incomplete line.
func (p *Process) print(text []byte) {
	for line := range strings.Lines(p.completeLines(text)) {
		p.command.Output(strings.TrimRight(line, "\r\n"))
	}
}

func (p *Process) completeLines(text []byte) string {
	p.host.mu.Lock()
	defer p.host.mu.Unlock()
	if p.ended {
		return ""
	}
	if len(p.refusals) > 0 && len(bytes.TrimSpace(text)) > 0 {
		p.lastWrite = append(p.lastWrite[:0], text[:min(len(text), maxLine)]...)
	}
	p.output = append(p.output, text...)
	complete := bytes.LastIndexByte(p.output, '\n') + 1
	if text == nil || len(p.output) > maxLine {
		complete = len(p.output)
	}
	lines := string(p.output[:complete])
	p.output = append(p.output[:0], p.output[complete:]...)
	return lines
}

// Node returns the name of the process's host.
func (p *Process) Node() string { return p.host.name }

// Variables returns the addresses of the process's package variables, by their numbers.
func (p *Process) Variables() []unsafe.Pointer { return p.variables }

// dropVariables lets the garbage collector free the memory of a process whose code no longer runs. Timers and
// connections refer to the process for much longer, and its package variables usually reach all that it has.
func (p *Process) dropVariables() { clear(p.variables) }

// Args returns the command line.
func (p *Process) Args() []string { return slices.Clone(p.command.Args) }

// Environ returns the environment, which the caller must not change.
func (p *Process) Environ() []string {
	defer p.leave(p.enter())
	return p.command.Env
}

// SetEnviron replaces the environment.
func (p *Process) SetEnviron(environ []string) {
	defer p.leave(p.enter())
	p.command.Env = environ
}

// Seed returns a seed for the process's random numbers.
func (p *Process) Seed() uint64 {
	defer p.leave(p.enter())
	return p.host.random.Uint64()
}

// enter takes the calling goroutine out of the process and into the kernel, where it holds the host's lock.
func (p *Process) enter() hooks.Left {
	left := hooks.Leave()
	p.host.mu.Lock()
	return left
}

// leave undoes enter.
func (p *Process) leave(left hooks.Left) {
	p.host.mu.Unlock()
	left.Enter()
}

// unlocked calls a function that may let time pass. The caller holds the host's lock.
func (p *Process) unlocked(f func()) {
	p.host.mu.Unlock()
	defer p.host.mu.Lock()
	f()
}

// sleep lets time pass. The caller holds the host's lock.
func (p *Process) sleep(d time.Duration) error {
	p.unlocked(func() { time.Sleep(d) })
	if p.ended {
		return errEnded
	}
	return nil
}
