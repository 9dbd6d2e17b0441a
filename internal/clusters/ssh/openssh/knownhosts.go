package openssh

import (
	"bytes"
	"cmp"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"path"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/usertext"
)

const (
	authority = "@cert-authority"
	revoked   = "@revoked"
)

// KnownHost is what the known_hosts files (sshd(8)) record about one host.
//
// Package knownhosts, and the libraries around it, differ from OpenSSH: one bad line rejects a
// file, * matches only port 22, and a host with a certificate is not known by its plain key.
type KnownHost struct {
	settings Settings
	entries  []entry  // that match the host, and all revocations
	skipped  []string // lines for the host that cannot be parsed
}

// entry is a line of a file.
type entry struct {
	marker, patterns string
	known            knownhosts.KnownKey // without a key if the line cannot be parsed
}

// ReadKnownHost reads the files of the settings. It skips missing files, and lines that cannot be
// parsed.
func ReadKnownHost(s Settings) (*KnownHost, error) {
	var all []entry
	for _, file := range s.KnownHostsFiles {
		data, err := usertext.ReadFile(file)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("read the known hosts: %w", err)
		}
		all = append(all, parseEntries(file, string(data))...)
	}
	k := &KnownHost{settings: s}
	names := []string{knownhosts.Normalize(net.JoinHostPort(s.Host, fmt.Sprint(s.Port))), s.Host}
	if s.HostKeyAlias != "" {
		names = []string{s.HostKeyAlias}
	}
	for _, name := range slices.Compact(names) { // without the port only if there is no key with the port
		for _, e := range all {
			switch {
			case e.marker == revoked || !matches(e.patterns, strings.ToLower(name)):
			case e.known.Key == nil:
				k.skipped = append(k.skipped, fmt.Sprintf("%s line %d", e.known.Filename, e.known.Line))
			default:
				k.entries = append(k.entries, e)
			}
		}
		if slices.ContainsFunc(k.entries, func(e entry) bool { return e.marker == "" }) {
			break
		}
	}
	k.entries = append(k.entries,
		slices.DeleteFunc(all, func(e entry) bool { return e.marker != revoked || e.known.Key == nil })...)
	return k, nil
}

func parseEntries(file, text string) (entries []entry) {
	for i, line := range strings.Split(text, "\n") {
		e, words := entry{known: knownhosts.KnownKey{Filename: file, Line: i + 1}}, strings.Fields(line)
		if len(words) > 0 && (words[0] == authority || words[0] == revoked) {
			e.marker, words = words[0], words[1:]
		}
		if len(words) == 0 || words[0][0] == '#' {
			continue
		}
		if e.patterns = words[0]; len(words) >= 3 {
			blob, damaged := base64.StdEncoding.DecodeString(words[2])
			if key, err := ssh.ParsePublicKey(blob); damaged == nil && err == nil && key.Type() == words[1] {
				e.known.Key = key
			}
		}
		entries = append(entries, e)
	}
	return entries
}

// literal leaves only * and ? special for path.Match.
var literal = strings.NewReplacer(`\`, `\\`, "[", `\[`, "]", `\]`)

// matches reports whether a list of patterns, or a hashed name, selects a name.
func matches(patterns, name string) (found bool) {
	if hashed, ok := strings.CutPrefix(patterns, "|1|"); ok {
		salt, want, _ := strings.Cut(hashed, "|")
		key, err := base64.StdEncoding.DecodeString(salt)
		hash := hmac.New(sha1.New, key)
		hash.Write([]byte(name))
		return err == nil && base64.StdEncoding.EncodeToString(hash.Sum(nil)) == want
	}
	for pattern := range strings.SplitSeq(strings.ToLower(patterns), ",") {
		pattern, negated := strings.CutPrefix(pattern, "!")
		if _, port, err := net.SplitHostPort(pattern); err == nil && strings.Trim(port, "0123456789") == "" {
			pattern = knownhosts.Normalize(pattern) // host:2222 and [host]:22
		}
		ok, _ := path.Match(literal.Replace(pattern), name) // a bad pattern matches nothing
		if ok && negated {
			return false
		}
		found = found || ok
	}
	return found
}

// Algorithms returns the algorithms of host keys, the verifiable ones first: a host with several
// keys presents the one that the client prefers.
func (k *KnownHost) Algorithms() []string {
	var certificates, plain, known []string
	for _, name := range ssh.SupportedAlgorithms().HostKeys {
		if !strings.Contains(name, "-cert-") {
			plain = append(plain, name)
		} else if slices.ContainsFunc(k.entries, func(e entry) bool { return e.marker == authority }) {
			certificates = append(certificates, name)
		}
	}
	// Like ssh, prefer Ed25519, so that an unknown host has the same fingerprint in both programs.
	slices.SortStableFunc(plain, func(a, b string) int {
		return lists.TrueFirst(a == ssh.KeyAlgoED25519, b == ssh.KeyAlgoED25519)
	})
	for _, e := range k.entries {
		switch name := e.known.Key.Type(); {
		case e.marker != "":
		case name == ssh.KeyAlgoRSA: // a key of this type can sign with either hash (RFC 8332)
			known = append(known, ssh.KeyAlgoRSASHA512, ssh.KeyAlgoRSASHA256)
		default:
			known = append(known, name)
		}
	}
	return slices.Concat(certificates, known, plain)
}

// Check is an [ssh.HostKeyCallback]. It returns a [knownhosts.KeyError] if other keys are known.
func (k *KnownHost) Check(_ string, _ net.Addr, key ssh.PublicKey) error {
	certificate, certified := key.(*ssh.Certificate)
	if certified {
		key = certificate.Key
	}
	switch {
	case k.has(revoked, key), certified && (k.has(revoked, certificate.SignatureKey) || k.has(revoked, certificate)):
		return errors.New("the known_hosts file marks the key or its authority as @revoked")
	case k.has("", key):
		return nil
	case certified && k.has(authority, certificate.SignatureKey):
		if certificate.CertType != ssh.HostCert {
			return errors.New("the certificate is not a host certificate")
		}
		principal := strings.ToLower(cmp.Or(k.settings.HostKeyAlias, k.settings.Host))
		if err := new(ssh.CertChecker).CheckCert(principal, certificate); err != nil {
			return fmt.Errorf("the certificate is not valid: %w", err)
		}
		return nil
	}
	wrong := new(knownhosts.KeyError)
	for _, e := range k.entries {
		if e.marker == "" {
			wrong.Want = append(wrong.Want, e.known)
		}
	}
	if len(wrong.Want) > 0 {
		return wrong
	}
	skipped := ""
	if len(k.skipped) > 0 {
		skipped = " (" + k.skipped[0] + " cannot be parsed)"
	}
	return fmt.Errorf("the key is not in the known_hosts file %s%s, and host keys are always verified: if the key is "+
		"correct, %s", cmp.Or(k.settings.KnownHostsFiles...), skipped, k.remedy())
}

// remedy says how the user can make the host known.
func (k *KnownHost) remedy() string {
	s := &k.settings
	login := "run " + cmp.Or(s.Login, "ssh "+s.Host) + " once and accept it"
	if len(s.ProxyJump) > 0 || s.ProxyCommand != "" || s.HostKeyAlias != "" { // ssh-keyscan knows none of these
		return login
	}
	return fmt.Sprintf("%s, or add the output of ssh-keyscan -p %d %s to a file for --ssh-known-hosts", login, s.Port,
		s.Host)
}

func (k *KnownHost) has(marker string, key ssh.PublicKey) bool {
	return slices.ContainsFunc(k.entries, func(e entry) bool { return e.marker == marker && sameKey(e.known.Key, key) })
}

func sameKey(a, b ssh.PublicKey) bool {
	return a != nil && b != nil && bytes.Equal(a.Marshal(), b.Marshal())
}
