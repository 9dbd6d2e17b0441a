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

// Authority signs the certificates of a test.
type Authority struct {
	certificate *x509.Certificate
	signer      crypto.Signer
	// text has the certificate in PEM, followed by those that have signed it.
	text string
	// salt is a part of what the keys of the holders are derived from.
	salt string
}

// NewAuthority returns the authority of this process.
func NewAuthority() (Authority, error) {
	signer := deterministic{keyOf("authority", "")}
	own := template("Capsize test authority")
	own.IsCA = true
	own.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageCRLSign
	root, err := x509.CreateCertificate(nil, own, own, signer.Public(), signer)
	if err == nil {
		own, err = x509.ParseCertificate(root) // it has the identifier of its key now
	}
	if err != nil {
		return Authority{}, fmt.Errorf("make the certificate authority: %w", err)
	}
	return Authority{certificate: own, signer: signer, text: encode("CERTIFICATE", root)}, nil
}

// ParseAuthority returns the authority whose certificate and private key a text has in PEM.
func ParseAuthority(text string) (Authority, error) {
	pair, err := tls.X509KeyPair([]byte(text), []byte(text))
	if err != nil {
		return Authority{}, fmt.Errorf("want a certificate and its unencrypted private key in PEM: %w", err)
	}
	signer, canSign := pair.PrivateKey.(crypto.Signer)
	if !canSign || !pair.Leaf.IsCA {
		return Authority{}, fmt.Errorf("the certificate of %s may not sign others, because it lacks CA:TRUE",
			pair.Leaf.Subject)
	}
	// The secret of a simulation is public, so without the salt anybody could derive a key that this authority trusts.
	a := Authority{certificate: pair.Leaf, signer: deterministic{signer}, salt: text}
	for _, der := range pair.Certificate {
		a.text += encode("CERTIFICATE", der)
	}
	return a, nil
}

// Issue returns the identity with a common name. It is valid as a server and as a client, for loopback and for hosts,
// which are names or IP addresses.
func (a Authority) Issue(name string, hosts []string) (Identity, error) {
	key := keyOf("holder"+a.salt, name)
	leaf, err := x509.CreateCertificate(nil, holderTemplate(name, hosts), a.certificate, key.Public(), a.signer)
	if err != nil {
		return Identity{}, fmt.Errorf("make the certificate of %s: %w", name, err)
	}
	private, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return Identity{}, fmt.Errorf("encode the key of %s: %w", name, err)
	}
	identity := Identity{Authority: a.text, Certificate: encode("CERTIFICATE", leaf), Key: encode("PRIVATE KEY", private)}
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

// deterministic is a key whose signatures need no random numbers (RFC 6979).
type deterministic struct{ crypto.Signer }

func (k deterministic) Sign(_ io.Reader, digest []byte, options crypto.SignerOpts) ([]byte, error) {
	return k.Signer.Sign(nil, digest, options)
}

// keyOf derives a key. One digest in 2^32 is too large for the curve, and is replaced by the next.
func keyOf(role, name string) *ecdsa.PrivateKey {
	digest := sha256.Sum256(fmt.Appendf(nil, "%q %q %q", secret, role, name))
	for {
		key, err := ecdsa.ParseRawPrivateKey(elliptic.P256(), digest[:])
		if err == nil {
			return key
		}
		digest = sha256.Sum256(digest[:])
	}
}
