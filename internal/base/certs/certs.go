// Package certs is the certificate authority for the nodes and clients of a test.
//
// Every key is derived from one secret of the process, and signatures need no random numbers. So the same request gives
// the same certificate again, nothing has to be stored, and a simulation repeats exactly. The keys are hidden in all
// output like those of package secrets.
package certs

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/base/secrets"
)

var secret = rand.Text()

// UseConstantSecret gives every process the same keys. It is for a simulation, which no real connection reaches, and
// must be called before any other function.
func UseConstantSecret() { secret = "simulation" }

// The validity covers every time that a wrong or a virtual clock can show. Some libraries reject a date before 1970.
var (
	notBefore = time.Date(1970, time.January, 2, 0, 0, 0, 0, time.UTC)
	notAfter  = time.Date(9999, time.December, 31, 23, 59, 59, 0, time.UTC) // no expiry (RFC 5280, 4.1.2.5)
)

// everyHost is a name in every certificate, because a tunnel or a proxy hides the address of a node from its clients.
const everyHost = "localhost"

// Identity is what one side of a connection needs, in PEM.
type Identity struct {
	Authority   string // the certificate that has signed all others
	Certificate string
	Key         string // ECDSA with P-256, in PKCS #8
}

// Issue returns the identity with a common name. It is valid as a server and as a client, for loopback and for hosts,
// which are names or IP addresses.
func Issue(name string, hosts []string) (Identity, error) {
	signer := keyOf("authority", "")
	authority := template("Capsize test authority")
	authority.IsCA = true
	authority.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageCRLSign
	root, err := x509.CreateCertificate(nil, authority, authority, signer.Public(), signer)
	if err == nil {
		authority, err = x509.ParseCertificate(root) // it has the identifier of its key now
	}
	if err != nil {
		return Identity{}, fmt.Errorf("make the certificate authority: %w", err)
	}
	key := keyOf("holder", name)
	leaf, err := x509.CreateCertificate(nil, holderTemplate(name, hosts), authority, key.Public(), signer)
	if err != nil {
		return Identity{}, fmt.Errorf("make the certificate of %s: %w", name, err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key.PrivateKey)
	if err != nil {
		return Identity{}, fmt.Errorf("encode the key of %s: %w", name, err)
	}
	identity := Identity{
		Authority: encode("CERTIFICATE", root), Certificate: encode("CERTIFICATE", leaf),
		Key: encode("PRIVATE KEY", private),
	}
	lines := strings.Split(strings.TrimSpace(identity.Key), "\n")
	secrets.Add("the key of "+name, strings.Join(lines[1:len(lines)-1], "\n"))
	return identity, nil
}

// ClientConfig returns the configuration of a client that shows this identity, and accepts every holder of the same
// authority.
func (i Identity) ClientConfig() (*tls.Config, error) {
	pair, err := tls.X509KeyPair([]byte(i.Certificate), []byte(i.Key))
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(i.Authority))
	return &tls.Config{Certificates: []tls.Certificate{pair}, RootCAs: roots, ServerName: everyHost}, nil
}

func holderTemplate(name string, hosts []string) *x509.Certificate {
	hosts = slices.Concat(hosts, []string{everyHost, "127.0.0.1", "::1"})
	slices.Sort(hosts)
	hosts = slices.Compact(hosts)
	holder := template(name, hosts...)
	holder.KeyUsage = x509.KeyUsageDigitalSignature
	holder.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	for _, host := range hosts {
		if address := net.ParseIP(host); address != nil {
			holder.IPAddresses = append(holder.IPAddresses, address)
		} else if host != "" {
			holder.DNSNames = append(holder.DNSNames, host)
		}
	}
	return holder
}

// template returns what all certificates have. Those with other hosts get other serial numbers.
func template(name string, hosts ...string) *x509.Certificate {
	serial := sha256.Sum256(fmt.Appendf(nil, "%q %q", name, hosts))
	return &x509.Certificate{
		SerialNumber: new(big.Int).SetBytes(serial[:16]), Subject: pkix.Name{CommonName: name},
		NotBefore: notBefore, NotAfter: notAfter, BasicConstraintsValid: true,
	}
}

func encode(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

// derivedKey is a key whose signatures are deterministic (RFC 6979).
type derivedKey struct{ *ecdsa.PrivateKey }

func (k derivedKey) Sign(_ io.Reader, digest []byte, options crypto.SignerOpts) ([]byte, error) {
	return k.PrivateKey.Sign(nil, digest, options)
}

// keyOf derives a key. One digest in 2^32 is too large for the curve, and is replaced by the next.
func keyOf(role, name string) derivedKey {
	digest := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", secret, role, name))
	for {
		key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), digest[:])
		if err == nil {
			return derivedKey{key}
		}
		digest = sha256.Sum256(digest[:])
	}
}
