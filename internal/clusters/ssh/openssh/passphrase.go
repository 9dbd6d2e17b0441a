package openssh

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/term"

	"github.com/capsize-raft/capsize/internal/base/platform"
)

const passphraseAttempts = 3

// A process has one terminal, and asks once for each key, whatever the number of hosts and runs.
var (
	decrypted sync.Map // signers, by the text of the encrypted key
	asking    sync.Mutex
	givenUp   = make(map[string]bool) // keys with only wrong passphrases; guarded by asking
)

// decrypt asks for the passphrase, and stores the key in decrypted.
func (f *keyFile) decrypt(ctx context.Context) error {
	asking.Lock()
	defer asking.Unlock()
	if _, ok := decrypted.Load(string(f.data)); ok {
		return nil
	}
	for i := 0; i < passphraseAttempts && !givenUp[string(f.data)]; i++ {
		passphrase, err := ask(ctx, "Passphrase for "+f.path+": ")
		if err != nil {
			return fmt.Errorf("the private key %s is encrypted: %w", f.path, err)
		}
		if len(passphrase) == 0 {
			break
		}
		signer, err := ssh.ParsePrivateKeyWithPassphrase(f.data, passphrase)
		clear(passphrase)
		if err == nil {
			decrypted.Store(string(f.data), signer)
			return nil
		}
		if !errors.Is(err, x509.IncorrectPasswordError) {
			return fmt.Errorf("decrypt the private key %s: %w; add the key to ssh-agent with ssh-add", f.path, err)
		}
	}
	givenUp[string(f.data)] = true
	return fmt.Errorf("the passphrase for the private key %s is wrong", f.path)
}

// ask asks on the terminal, or with the program in SSH_ASKPASS (ssh(1)).
func ask(ctx context.Context, prompt string) ([]byte, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	program, require := os.Getenv("SSH_ASKPASS"), os.Getenv("SSH_ASKPASS_REQUIRE")
	if program == "" || require != "force" && require != "prefer" {
		if terminal, err := os.OpenFile("/dev/tty", os.O_RDWR, 0); err == nil {
			defer func() { _ = terminal.Close() }() // nothing is buffered
			if platform.InForeground(terminal) {
				return readHidden(ctx, terminal, prompt)
			}
		}
	}
	if program == "" || require == "never" {
		return nil, errors.New("there is no terminal to ask for the passphrase; add the key to ssh-agent with ssh-add")
	}
	command := exec.CommandContext(ctx, program, prompt)
	command.WaitDelay = time.Second
	answer, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("ask for the passphrase with %s (SSH_ASKPASS): %w", program, err)
	}
	return bytes.TrimRight(answer, "\r\n"), nil
}

// readHidden reads a line without echo. After Ctrl-C the echo is restored.
func readHidden(ctx context.Context, terminal *os.File, prompt string) ([]byte, error) {
	fd := int(terminal.Fd())
	before, err := term.GetState(fd)
	if err != nil {
		return nil, err
	}
	fmt.Fprint(terminal, prompt)
	defer fmt.Fprintln(terminal)
	var line []byte
	read := make(chan error, 1)
	go func() { // a read of a terminal cannot be interrupted; it ends with the process
		var err error
		line, err = term.ReadPassword(fd)
		read <- err
	}()
	select {
	case err := <-read:
		return line, err
	case <-ctx.Done():
		return nil, errors.Join(context.Cause(ctx), term.Restore(fd, before))
	}
}
