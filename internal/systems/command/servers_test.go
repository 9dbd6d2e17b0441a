package command

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/certs"
	"github.com/capsize-raft/capsize/systems"
)

func TestANodeGetsNothingUntilItIsReadyAfterEachStart(t *testing.T) {
	var isReady atomic.Bool
	var early, questions atomic.Int64
	system, kv := openAt(t, smallest+"ready: {method: GET, path: /ready}", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/ready" {
			questions.Add(1)
		} else if !isReady.Load() {
			early.Add(1)
		}
		if isReady.Load() {
			w.WriteHeader(http.StatusNoContent)
		} else {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	for range 2 {
		isReady.Store(false)
		systems.CapabilitiesOf(system).Starting("n1")
		if _, err := kv.Put(t.Context(), "k", 1); !errors.Is(err, histories.ErrNotSent) {
			t.Fatalf("a write to a node that starts: %v", err)
		}
		isReady.Store(true)
		for err := error(histories.ErrNotSent); err != nil; {
			_, err = kv.Put(t.Context(), "k", 1)
		}
		asked := questions.Load()
		if _, err := kv.Put(t.Context(), "k", 2); err != nil || questions.Load() != asked {
			t.Errorf("a ready node was asked again: %v", err)
		}
	}
	if early.Load() > 0 {
		t.Errorf("%d requests came too early", early.Load())
	}
}

func TestTheHeadersOfARequestReplaceThoseOfAll(t *testing.T) {
	file := strings.Replace(smallest, "  put: {", "  headers: {A: all, B: all, C: all}\n"+
		`  put: {headers: {b: "{{.Key}}={{.Value}}", C: "", Host: example.test}, `, 1)
	var got []string
	_, kv := openAt(t, file, func(w http.ResponseWriter, r *http.Request) {
		got = slices.Concat(r.Header["A"], r.Header["B"], r.Header["C"], []string{r.Host})
		w.WriteHeader(http.StatusNoContent)
	})
	_, err := kv.Put(t.Context(), "k", 7)
	if want := []string{"all", "k=7", "example.test"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("%q, want %q: %v", got, want, err)
	}
}

func TestMistakesInTheKeysForServersAreNamed(t *testing.T) {
	for addition, want := range map[string]string{
		`ready: {method: GET, path: /, headers: {"A B": x}}`:       "want the name of a header",
		`ready: {method: GET, path: /, headers: {A: "{{.Nod}}"}}`:  "unknown name .Nod",
		`ready: {command: [ctl], headers: {A: x}}`:                 "either a command or a request",
		`stop: {command: [ctl, "{{.TLS.Key}}"]}`:                   "if a port has tls: true",
		`files: [{from: missing, template: true}]`:                 "no such file",
		`files: [{from: /dev/null/x, template: true, to: ../out}]`: "below the node's directory",
	} {
		spec, err := load(t, smallest+addition)
		if err == nil {
			err = spec.Check(nil)
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", addition, err, want)
		}
	}
}

func TestAFileThatIsATemplateHasTheTextOfItsNode(t *testing.T) {
	spec := loaded(t, smallest+"files: [{from: conf, to: etc/conf, template: true}]\nvary: {size: [3]}")
	write := func(text string) {
		if err := os.WriteFile(filepath.Join(spec.Directory, "conf"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for text, want := range map[string]string{
		"{{.Peer}}": "unknown name .Peer", "\xff\xfe{\x00": "UTF-8", strings.Repeat("x", 257<<10): "256 KiB",
	} {
		write(text)
		if err := spec.Check(nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
	comments := strings.Repeat("# a comment\r\n", 10_000)
	write(comments + `{{.Setting "size"}} {{range .Others}}{{.Dial "peer"}}{{end}}`)
	system, err := New(t.Context(), spec)
	if err := errors.Join(err, spec.Check(nil)); err != nil {
		t.Fatal(err)
	}
	files := system.Process(pair{}, "n2").Files
	if len(files) != 1 || files[0].Path != "/n2/etc/conf" || files[0].Text != comments+"3 n2-to-n1:2" {
		t.Errorf("%.100v", files)
	}
	if copied, err := system.Files(t.Context()); len(copied) > 0 || err != nil {
		t.Errorf("the template is copied too: %v, %v", copied, err)
	}
}

func TestAPortWithTLSIsReachedOnlyIfBothSidesHaveTheAuthority(t *testing.T) {
	system, err := New(t.Context(), loaded(t, strings.Replace(smallest, "8000}", "8000, tls: true}", 1)))
	if err != nil {
		t.Fatal(err)
	}
	put := func(config *tls.Config) error {
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusNoContent)
		}))
		server.TLS = config
		server.StartTLS()
		defer server.Close()
		kv, err := system.Open(pair{client: server.Listener.Addr().String()}, "n1")
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = kv.Close() }()
		_, err = kv.Put(context.Background(), "k", 1)
		return err
	}
	if err := put(nil); !errors.Is(err, histories.ErrNotSent) {
		t.Errorf("a server with another certificate: %v", err)
	}
	files := system.Process(pair{}, "n1").Files
	config, err := certs.Identity{Authority: files[0].Text, Certificate: files[1].Text, Key: files[2].Text}.ClientConfig()
	if err != nil {
		t.Fatal(err)
	}
	config.ClientCAs = config.RootCAs
	config.ClientAuth = tls.RequireAndVerifyClientCert
	if err := put(config); err != nil {
		t.Error(err)
	}
	for _, host := range []string{"n1", "n1-peer", "n2-to-n1", "127.0.0.1"} {
		if _, err := config.Certificates[0].Leaf.Verify(x509.VerifyOptions{DNSName: host, Roots: config.RootCAs}); err != nil {
			t.Error(err)
		}
	}
	if again := system.Process(pair{}, "n1").Files; !slices.Equal(again, files) {
		t.Error("a restart would write other certificates")
	}
}

func TestAClientProgramHasCertificatesUntilItIsClosed(t *testing.T) {
	system, err := New(t.Context(), loaded(t, `
name: x
ports: {client: {number: 1, peer: true, tls: true}}
start: [node]
client: {program: [sh, -c, 'grep -q PRIVATE "$0" && echo ready; read line', "{{.TLS.Key}}"]}
`))
	if err != nil {
		t.Fatal(err)
	}
	if got := system.Ports(); !slices.Equal(got, []clusters.Port{{Name: "client", Number: 1, Shared: true}}) {
		t.Errorf("the ports are %v", got)
	}
	kv, err := system.Open(pair{}, "n1")
	if err != nil {
		t.Fatal(err)
	}
	_ = kv.Close()
	if _, err := os.Stat(kv.(*programClient).tlsDir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the key remains: %v", err)
	}
}
