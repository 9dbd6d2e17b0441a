package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"
)

// loginLimit is the time for the first command. The forced command that cloud images give root
// sleeps for ten seconds.
const loginLimit = 15 * time.Second

// facts are the lines "key value" that a script has printed. A key may have several values.
type facts map[string][]string

func parseFacts(output string) facts {
	f := make(facts)
	for line := range strings.Lines(output) {
		key, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		f[key] = append(f[key], strings.TrimSpace(value))
	}
	return f
}

func (f facts) one(key string) string { return cmp.Or(f[key]...) }
func (f facts) has(key string) bool   { return len(f[key]) > 0 }

const accountScript = `echo "uid $(id -u)"; echo "shell $SHELL"; echo "connection $SSH_CONNECTION"
for dir in /usr/lib/openssh /usr/libexec/openssh /usr/lib/ssh /usr/libexec/ssh /usr/libexec /usr/lib; do
  if [ -x $dir/sftp-server ]; then echo "sftp $dir/sftp-server"; fi
done`

// login connects, verifies that the account runs commands, and selects sudo for a user other than
// root. The caller must call disconnect even after an error.
func (h *host) login(ctx context.Context, key ssh.Signer, patience time.Duration) error {
	if err := h.dial(ctx, key, patience); err != nil {
		return err
	}
	first := new(script)
	output, err := h.output(ctx, loginLimit, first, accountScript)
	if ctx.Err() == nil && (errors.Is(err, errNotStarted) || errors.Is(err, context.DeadlineExceeded)) {
		return h.errorf("the user %s cannot run commands, and the host answers %s: use an account with a login shell "+
			"and without a forced command (ForceCommand in sshd_config, command= in authorized_keys)",
			h.machine.User, first.said())
	}
	if err != nil {
		return h.errorf("run a command: %w", err)
	}
	h.account, h.noise = parseFacts(output), first.noise.String()
	if h.machine.User == "root" || h.account.one("uid") == "0" {
		return nil
	}
	h.sudo.Store(true)
	trial := new(script)
	if _, err := h.output(ctx, removeLimit, trial, "true"); err != nil {
		h.sudo.Store(false)
		h.notRoot = fmt.Sprintf("the user %s is not root, and sudo -n answers %.200q: allow sudo without a password "+
			"(NOPASSWD and no requiretty in sudoers), or log in as root", h.machine.User,
			cmp.Or(trial.stderr.String(), err.Error()))
	}
	return context.Cause(ctx)
}

// errorf returns an error that starts with the host's names.
func (h *host) errorf(format string, args ...any) error {
	return fmt.Errorf("%s: %w", h, fmt.Errorf(format, args...))
}

func (h *host) String() string { return h.machine.Node + " (" + h.machine.title() + ")" }
