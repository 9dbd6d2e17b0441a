package ssh

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// launcher is the only command that a login shell sees. It means the same in sh, csh and fish,
// whose rules for quotes differ. It reads the script from the first line of its input.
const launcher = `/bin/sh -c 'IFS= read -r script && eval "$(printf %b "$script")"'`

// startMark separates what a login shell prints from the output of the script.
const startMark = "capsize-script-starts\n"

var oneLine = strings.NewReplacer(`\`, `\\`, "\n", `\n`)

// script is an sh script that runs in a session.
type script struct {
	*ssh.Session
	in     io.WriteCloser
	out    *bufio.Reader
	noise  clusters.Tail // the output before the script's
	stderr clusters.Tail
}

var errNotStarted = errors.New("the command did not start")

// run starts a command that is passed to the server as it is.
func (s *script) run(command string) (err error) {
	s.Stderr = &s.stderr
	if s.in, err = s.StdinPipe(); err != nil {
		return err
	}
	out, err := s.StdoutPipe()
	if err != nil {
		return err
	}
	s.out = bufio.NewReader(out)
	return s.Start(command)
}

// start returns when the script runs.
func (s *script) start(text string, sudo bool) error {
	command := "exec " + launcher
	if sudo {
		command = "exec sudo -n " + launcher
	}
	if err := s.run(command); err != nil {
		return err
	}
	// If the session has ended, its output has the reason.
	_, _ = io.WriteString(s.in, oneLine.Replace("echo "+startMark+text)+"\n")
	for {
		line, err := s.out.ReadSlice('\n')
		noise, started := strings.CutSuffix(string(line), startMark)
		_, _ = io.WriteString(&s.noise, noise) // never fails
		if started {
			return nil
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			_ = s.Wait() // completes the standard error
			return fmt.Errorf("%w: %s", errNotStarted, s.said())
		}
	}
}

// said returns the output that is not the script's, as one quoted line.
func (s *script) said() string {
	return fmt.Sprintf("%.300q", strings.Join(strings.Fields(s.noise.String()+" "+s.stderr.String()), " "))
}

// start starts a script on the host, as root if the user can become root.
func (h *host) start(s *script, text string) (err error) {
	if s.Session, err = h.newSession(); err != nil {
		return err
	}
	sudo := h.sudo.Load()
	if sudo { // sudo removes the variable, which has the address of the clients for the agent
		text = "export SSH_CONNECTION=" + words.SingleQuoted(h.account.one("connection")) + "\n" + text
	}
	if err = s.start(text, sudo); err != nil {
		_ = s.Close() // the first error is more useful
	}
	return err
}

// output runs a short script in s and returns its output.
func (h *host) output(ctx context.Context, limit time.Duration, s *script, text string) (string, error) {
	return withTimeout(ctx, h, limit, func(context.Context) (string, error) {
		if err := h.start(s, text); err != nil {
			return "", err
		}
		defer func() { _ = s.Close() }() // it has ended
		_ = s.in.Close()                 // fails if the script has ended
		output, err := io.ReadAll(s.out)
		if err = errors.Join(err, s.Wait()); err != nil && s.stderr.String() != "" {
			err = fmt.Errorf("%w: %s", err, s.stderr.String())
		}
		return string(output), err
	})
}

// shell is a [remains.Shell].
func (h *host) shell(ctx context.Context, text string) (string, error) {
	return h.output(ctx, removeLimit, new(script), text)
}
