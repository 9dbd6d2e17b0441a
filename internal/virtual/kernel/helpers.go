//go:build linux

package kernel

import (
	"errors"
	"io"
	"slices"
	"syscall"

	"github.com/capsize-raft/capsize/internal/instrument/hooks"
)

// Helper describes a process that runs beside the host's own, such as a client or a tool of an operator. Faults of the
// host's process do not hit it. Command.Output gets only its standard error.
type Helper struct {
	Command
	Stdin  io.Reader
	Stdout io.Writer
}

// StartHelper starts a helper. After kill the caller must end any wait of the helper for its streams.
func (h *Host) StartHelper(helper Helper) (kill func()) {
	p := h.newProcess(helper.Command)
	streams := helperStreams{process: p, in: helper.Stdin, out: helper.Stdout}
	p.descriptors[syscall.Stdin] = newDescription(streams, syscall.O_RDONLY)
	p.descriptors[syscall.Stdout] = newDescription(streams, syscall.O_WRONLY)
	p.start()
	return func() {
		defer hooks.Leave().Enter()
		p.life.Kill()
		p.end()
	}
}

// helperStreams are the standard input and output of a helper. They block like those of a child process.
type helperStreams struct {
	process *Process
	in      io.Reader
	out     io.Writer
}

func (s helperStreams) receive(b []byte) (n int, err error) {
	buffer := make([]byte, len(b))
	s.process.unlocked(func() { n, err = s.in.Read(buffer) })
	if err != nil && !errors.Is(err, io.EOF) {
		return 0, errEnded
	}
	return copy(b, buffer[:n]), nil
}

func (s helperStreams) send(b []byte) (n int, err error) {
	text := slices.Clone(b)
	s.process.unlocked(func() { n, err = s.out.Write(text) })
	if err != nil {
		return n, syscall.EPIPE
	}
	return n, nil
}

func (helperStreams) close() {}
