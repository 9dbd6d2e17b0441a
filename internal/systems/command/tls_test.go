package command

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

const ownAuthority = "\nauthority: secret(env:TEST_AUTHORITY)"

// selfSigned returns a certificate and its key in PEM.
func selfSigned(t *testing.T, key crypto.Signer, isAuthority bool) (certificate, private string) {
	t.Helper()
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "mine"}, NotAfter: time.Now().Add(time.Hour), IsCA: isAuthority,
		BasicConstraintsValid: true,
	}
	der, signErr := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	keyDER, keyErr := x509.MarshalPKCS8PrivateKey(key)
	if err := errors.Join(signErr, keyErr); err != nil {
		t.Fatal(err)
	}
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})),
		string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}))
}

func TestTheAuthorityOfTheFileSignsForNodesAndClients(t *testing.T) {
	curveKey, curveErr := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	rsaKey, rsaErr := rsa.GenerateKey(rand.Reader, 2048)
	_, edwardsKey, edwardsErr := ed25519.GenerateKey(rand.Reader)
	if err := errors.Join(curveErr, rsaErr, edwardsErr); err != nil {
		t.Fatal(err)
	}
	withTLS := strings.Replace(smallest, "8000}", "8000, tls: true}", 1)
	for _, key := range []crypto.Signer{curveKey, rsaKey, edwardsKey} {
		certificate, private := selfSigned(t, key, true)
		t.Setenv("TEST_AUTHORITY", private+certificate)
		trust := x509.VerifyOptions{Roots: x509.NewCertPool()}
		trust.Roots.AppendCertsFromPEM([]byte(certificate))
		for file, wantTrusted := range map[string]bool{withTLS + ownAuthority: true, withTLS: false} {
			system, err := New(t.Context(), loaded(t, file))
			if err != nil {
				t.Fatal(err)
			}
			files := system.Process(pair{}, "n1").Files
			node, err := tls.X509KeyPair([]byte(files[1].Text), []byte(files[2].Text))
			if err != nil {
				t.Fatal(err)
			}
			for _, holder := range []tls.Certificate{node, system.(*System).tls.config.Certificates[0]} {
				if _, err := holder.Leaf.Verify(trust); (err == nil) != wantTrusted {
					t.Errorf("%T: %s: %v, want trusted: %t", key, holder.Leaf.Subject, err, wantTrusted)
				}
			}
			if wantTrusted && files[0].Text != certificate {
				t.Errorf("%T: the node gets the authority as %q", key, files[0].Text)
			}
			if again := system.Process(pair{}, "n1").Files; !slices.Equal(again, files) {
				t.Errorf("%T: a restart would write other certificates", key)
			}
		}
	}
}

func TestAnAuthorityThatCannotSignIsRefused(t *testing.T) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	certificate, private := selfSigned(t, key, false)
	withTLS := strings.Replace(smallest, "8000}", "8000, tls: true}", 1)
	for text, want := range map[string]string{certificate: "private key", certificate + private: "CA:TRUE"} {
		t.Setenv("TEST_AUTHORITY", text)
		_, err := New(t.Context(), loaded(t, withTLS+ownAuthority))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	wantRefusal(t, withTLS+"\nauthority: ca.pem", "authority: want a reference")
}
