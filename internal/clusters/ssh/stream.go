package ssh

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"time"

	"github.com/capsize-raft/capsize/clusters"
)

// streamLimit is the time for an engine to start the agent's program, which is large, on a busy machine.
const streamLimit = time.Minute

// Stream leads to a container that may have neither sshd nor a shell. The agent's program, with the argument "host",
// serves SSH on its standard input and output instead. There are no keys and no preflight, and the run's directory is
// left to the owner of the container.
type Stream struct {
	// Open starts that program. ctx bounds only the start.
	Open     func(ctx context.Context) (io.ReadWriteCloser, error)
	Platform clusters.Platform
	Direct   bool // this machine reaches the node, so clients need no tunnels
}

func (s *Stream) open(ctx context.Context) (net.Conn, error) {
	pipe, err := s.Open(ctx)
	if err != nil {
		return nil, err
	}
	return newStream(pipe, pipe, new(clusters.Tail), func() { _ = pipe.Close() }), nil // its users get the error
}

func (h *host) connectStream(ctx context.Context) (err error) {
	h.platform = h.machine.Stream.Platform
	h.bound = h.machine.Bound
	if h.machine.Stream.Direct && !h.machine.Movable {
		h.direct = h.bound
	}
	if err := h.dial(ctx, nil, 0); err != nil {
		return err
	}
	if h.files, err = withTimeout(ctx, h, callLimit, h.openSubsystem); err != nil {
		return h.errorf("start SFTP: %w", err)
	}
	return nil
}

// execute starts a program over a stream. The command is an array in JSON: the working directory, then argv.
func (h *host) execute(s *script, argv []string) error {
	command, err := json.Marshal(append([]string{h.dir}, argv...))
	if err != nil {
		return err
	}
	if s.Session, err = h.newSession(); err != nil {
		return err
	}
	if err = s.run(string(command)); err != nil {
		_ = s.Close() // the first error is more useful
	}
	return err
}
