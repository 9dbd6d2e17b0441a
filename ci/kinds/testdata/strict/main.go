// Command strict is a store that needs everything that a system file can give to an ordinary server. Its first member
// has the data, and the others pass all requests on to it. It crashes if a client asks it too early.
package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"
)

// release must be set by the linker.
var release = "unknown"

type config struct {
	Listen, CA, Cert, Key string
	Primary               string // empty on the primary
	Bugs                  string
}

const warmUp = 300 * time.Millisecond

func main() {
	flag.Parse()
	var c config
	check(json.Unmarshal(must(os.ReadFile(flag.Arg(0))), &c))
	if release != "1.0 beta" || !isTagged {
		log.Fatal("built with the wrong flags")
	}
	log.Printf("starting with the key %s", must(os.ReadFile(c.Key)))
	authority := x509.NewCertPool()
	authority.AppendCertsFromPEM(must(os.ReadFile(c.CA)))
	identity := &tls.Config{
		Certificates: []tls.Certificate{must(tls.LoadX509KeyPair(c.Cert, c.Key))},
		RootCAs:      authority, ClientCAs: authority, ClientAuth: tls.RequireAndVerifyClientCert,
	}
	var store http.Handler = &primary{bugs: c.Bugs}
	if c.Primary != "" {
		proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: c.Primary})
		proxy.Transport = &http.Transport{TLSClientConfig: identity.Clone()}
		store = proxy
	}
	var warm atomic.Bool
	time.AfterFunc(warmUp, func() { warm.Store(true) })
	http.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("X-Forwarded-For") != "" && !warm.Load(): // from a member that was ready sooner
			w.WriteHeader(http.StatusServiceUnavailable)
		case r.URL.Path != "/ready" && !warm.Load():
			log.Fatal("fatal: a request before the node was ready")
		case r.URL.Path != "/ready":
			store.ServeHTTP(w, r)
		case !warm.Load():
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	server := &http.Server{Addr: c.Listen, TLSConfig: identity}
	log.Fatal(server.ListenAndServeTLS("", ""))
}

// primary keeps each key in a file.
type primary struct {
	bugs   string
	writes atomic.Int64
}

func (p *primary) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	file := filepath.Join("data", r.Header.Get("X-Key"))
	if r.Header.Get("X-Operation") == "get" {
		value, _ := os.ReadFile(file) // empty if the key does not exist
		w.Write(value)
		return
	}
	value, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	number := p.writes.Add(1)
	if number == 5 && p.bugs != "none" {
		p.crash()
	}
	check(os.MkdirAll("data", 0o755))
	fresh := fmt.Sprint("data/.", number)
	check(os.WriteFile(fresh, value, 0o644))
	check(os.Rename(fresh, file))
}

// crash ends the first process. With two bugs, it ends later ones for another reason.
func (p *primary) crash() {
	isFirst := os.Mkdir("crashed", 0o755) == nil
	switch {
	case isFirst:
		go panic(fmt.Sprintf("the table has %d entries", time.Now().Nanosecond()))
	case p.bugs == "two":
		go panic("the index is corrupt")
	default:
		return
	}
	time.Sleep(time.Minute)
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
