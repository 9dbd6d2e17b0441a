package command

import (
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path"
	"slices"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/certs"
	"github.com/capsize-raft/capsize/internal/base/secrets"
)

// tlsDir is the directory of a node's certificates, below its own.
const tlsDir = "tls"

// tlsFiles is the value of .TLS in templates: the paths of three files in PEM.
type tlsFiles struct {
	CA   string // the certificate of the authority
	Cert string
	Key  string
}

func tlsFilesIn(dir string) tlsFiles {
	return tlsFiles{CA: path.Join(dir, "ca.pem"), Cert: path.Join(dir, "cert.pem"), Key: path.Join(dir, "key.pem")}
}

// with returns the files with their contents.
func (f tlsFiles) with(identity certs.Identity) []clusters.TextFile {
	return []clusters.TextFile{
		{Path: f.CA, Text: identity.Authority, Mode: 0o644},
		{Path: f.Cert, Text: identity.Certificate, Mode: 0o644},
		{Path: f.Key, Text: identity.Key, Mode: 0o600},
	}
}

var errNoTLS = errors.New(".TLS names certificates, which only exist if a port has tls: true")

// TLS returns the paths of the node's certificates.
func (v *nodeView) TLS() (tlsFiles, error) {
	if !v.hasTLS {
		return tlsFiles{}, errNoTLS
	}
	return tlsFilesIn(path.Join(v.Dir, tlsDir)), nil
}

// TLS returns the paths of the client's certificates.
func (v *clientView) TLS() (tlsFiles, error) {
	if v.tlsDir == "" {
		return tlsFiles{}, errNoTLS
	}
	return tlsFilesIn(v.tlsDir), nil
}

func (s *Spec) usesTLS() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(s.Ports)), func(p Port) bool { return p.TLS })
}

// scheme returns the beginning of the URLs of a port.
func (s *Spec) scheme(port string) string {
	if s.Ports[port].TLS {
		return "https://"
	}
	return "http://"
}

// authority returns the authority that the file names, or else Capsize's own.
func (s *Spec) authority() (certs.Authority, error) {
	if s.Authority == "" {
		return certs.NewAuthority()
	}
	authority, err := certs.ParseAuthority(secrets.Expand(s.Authority))
	if err != nil {
		return authority, fmt.Errorf("authority: %w", err)
	}
	return authority, nil
}

// clientTLS is the identity that all clients have, with its authority. It is zero for a system without TLS.
type clientTLS struct {
	authority certs.Authority
	identity  certs.Identity
	config    *tls.Config
}

func newClientTLS(spec *Spec) (t clientTLS, err error) {
	if !spec.usesTLS() {
		return t, nil
	}
	t.authority, err = spec.authority()
	if err != nil {
		return t, err
	}
	t.identity, err = t.authority.Issue(clusters.Client, nil)
	if err != nil {
		return t, err
	}
	t.config, err = t.identity.ClientConfig()
	return t, err
}

// write writes the files for a client program to a new directory, which the caller must remove.
func (t clientTLS) write() (dir string, err error) {
	dir, err = os.MkdirTemp("", "capsize-tls-")
	if err != nil {
		return "", fmt.Errorf("make a directory for the client's certificate: %w", err)
	}
	for _, file := range tlsFilesIn(dir).with(t.identity) {
		err = errors.Join(err, os.WriteFile(file.Path, []byte(file.Text), file.Mode))
	}
	return dir, err
}

// certificatesOf returns the certificates of a node, for every address at which it is reached now.
func (s *System) certificatesOf(c clusters.Cluster, node string) ([]clusters.TextFile, error) {
	hosts := []string{node, clusters.HostName(c, node)}
	add := func(address string) {
		host, _, _ := net.SplitHostPort(address) // the cluster has made it
		hosts = append(hosts, host)
	}
	for _, port := range s.Ports() {
		add(c.Listen(node, port.Name))
		add(c.Dial(clusters.Client, node, port.Name))
		for _, peer := range c.Nodes() {
			add(c.Dial(peer, node, port.Name))
		}
	}
	identity, err := s.tls.authority.Issue(node, hosts)
	return tlsFilesIn(path.Join(c.Host(node).Dir(), tlsDir)).with(identity), err
}
