package openssh

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"slices"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"

	"github.com/capsize-raft/capsize/internal/base/usertext"
)

const (
	listLimit = 4 * time.Second  // a forwarded agent whose connection is dead never answers
	signLimit = 10 * time.Second // an agent may wait for a confirmation
)

// Keys are the keys for one attempt to log in. A Keys is not safe for concurrent use.
type Keys struct {
	// Signers are the keys in the order in which they are offered. A server ends the connection after
	// a few keys (MaxAuthTries), so the identity files precede the agent's other keys.
	Signers []ssh.Signer

	notes  []string // for each source, the keys or the problem
	agent  net.Conn
	wanted *keyFile // an encrypted key that the server accepts, or may accept
}

// keyFile is an identity file.
type keyFile struct {
	path      string
	data      []byte
	public    ssh.PublicKey // nil for an encrypted key in PEM format without a .pub file
	signer    ssh.Signer    // nil for an encrypted or a public key
	encrypted bool
}

// OpenKeys reads the identity files of the settings, and lists the keys of the agent. It asks for
// no passphrase. The caller must call Close.
func OpenKeys(ctx context.Context, s Settings) *Keys {
	k := new(Keys)
	held := k.listAgent(ctx, s.Agent)
	certificates := slices.Clone(s.CertificateFiles)
	var usable, locked []ssh.Signer
	for _, path := range s.IdentityFiles {
		file, err := readKeyFile(path)
		// The agent may hold a key that this program cannot use, such as one on a security key.
		isFile := func(signer ssh.Signer) bool { return sameKey(plainKey(signer.PublicKey()), file.public) }
		note := path
		switch {
		case file.signer == nil && slices.ContainsFunc(held, isFile):
			usable = append(usable, slices.DeleteFunc(slices.Clone(held), func(s ssh.Signer) bool { return !isFile(s) })...)
			held = slices.DeleteFunc(held, isFile)
		case errors.Is(err, fs.ErrNotExist):
			if len(s.IdentityFiles) > 2 { // OpenSSH's defaults, most of which do not exist
				continue
			}
			note += " does not exist"
		case err != nil:
			note = fmt.Sprintf("%s is no usable private key (%v)", path, err)
		case !file.encrypted:
			usable = append(usable, file.signer)
		case file.public != nil:
			locked = append(locked, lockedKey{k, file})
		default:
			k.wanted = file
		}
		k.notes, certificates = append(k.notes, note), append(certificates, path+"-cert.pub")
	}
	if len(held) > 0 && !s.IdentitiesOnly {
		usable, k.notes = append(usable, held...), append(k.notes, fmt.Sprintf("%d of ssh-agent", len(held)))
	}
	k.Signers = withCertificates(append(usable, locked...), certificates)
	return k
}

func (k *Keys) listAgent(ctx context.Context, socket string) (signers []ssh.Signer) {
	if socket == "" {
		return nil
	}
	conn, err := new(net.Dialer).DialContext(ctx, "unix", socket)
	if err == nil {
		k.agent = conn
		_ = conn.SetDeadline(time.Now().Add(listLimit)) // fails only for a closed connection
		defer context.AfterFunc(ctx, k.Close)()
		signers, err = agent.NewClient(conn).Signers()
		_ = conn.SetDeadline(time.Now().Add(signLimit))
	}
	if err != nil {
		k.notes = append(k.notes, fmt.Sprintf("ssh-agent does not answer (%v)", err))
	}
	return signers
}

// readKeyFile returns what is known of a key, also with an error.
func readKeyFile(path string) (*keyFile, error) {
	file := &keyFile{path: path, public: readPublic(path + ".pub")}
	data, err := usertext.ReadFile(path)
	if err != nil {
		return file, err
	}
	file.data = data
	file.signer, err = ssh.ParsePrivateKey(file.data)
	if signer, ok := decrypted.Load(string(file.data)); ok {
		file.signer, err = signer.(ssh.Signer), nil
	}
	var missing *ssh.PassphraseMissingError
	switch {
	case err == nil:
		file.public = file.signer.PublicKey()
	case errors.As(err, &missing):
		if file.encrypted, err = true, nil; missing.PublicKey != nil {
			file.public = missing.PublicKey
		}
	case readPublic(path) != nil:
		file.public, err = readPublic(path), errors.New("a public key whose private key is not in ssh-agent")
	}
	return file, err
}

// readPublic returns the public key or certificate in a file, or nil.
func readPublic(path string) ssh.PublicKey {
	data, _ := usertext.ReadFile(path) // such files are optional
	key, _, _, _, err := ssh.ParseAuthorizedKey(data)
	if err != nil {
		return nil
	}
	return key
}

// plainKey returns the key in a certificate, or the key itself.
func plainKey(key ssh.PublicKey) ssh.PublicKey {
	parsed, _ := ssh.ParsePublicKey(key.Marshal()) // the agent's keys have their own type
	if certificate, ok := parsed.(*ssh.Certificate); ok {
		return certificate.Key
	}
	return key
}

// withCertificates puts the certificates of each key before the key.
func withCertificates(signers []ssh.Signer, files []string) (all []ssh.Signer) {
	for _, signer := range signers {
		for _, file := range files {
			if certificate, ok := readPublic(file).(*ssh.Certificate); ok {
				if certified, err := ssh.NewCertSigner(certificate, signer); err == nil { // else of another key
					all = append(all, certified)
				}
			}
		}
		all = append(all, signer)
	}
	return all
}

// Unlock is called after a failed login. If the server may accept an encrypted key, Unlock asks for
// the passphrase and reports true: the next OpenKeys has the key. The question is not part of the
// login, because the login has a time limit.
func (k *Keys) Unlock(ctx context.Context) (bool, error) {
	if k.wanted == nil {
		return false, nil
	}
	err := k.wanted.decrypt(ctx)
	return err == nil, err
}

// String lists the sources of the keys, for an error message.
func (k *Keys) String() string {
	if len(k.notes) == 0 {
		return "none in ~/.ssh or ssh-agent"
	}
	return strings.Join(k.notes, "; ")
}

// Close disconnects from the agent.
func (k *Keys) Close() {
	if k.agent != nil {
		_ = k.agent.Close() // every answer was read
	}
}

// lockedKey is an encrypted key. A server asks for a signature only if it accepts the public key.
type lockedKey struct {
	keys *Keys
	file *keyFile
}

func (l lockedKey) PublicKey() ssh.PublicKey { return l.file.public }

func (l lockedKey) Sign(io.Reader, []byte) (*ssh.Signature, error) {
	l.keys.wanted = l.file
	return nil, errors.New("the key is encrypted")
}

// SignWithAlgorithm lets the library offer an RSA key with SHA-2, which current servers require.
func (l lockedKey) SignWithAlgorithm(random io.Reader, data []byte, _ string) (*ssh.Signature, error) {
	return l.Sign(random, data)
}
