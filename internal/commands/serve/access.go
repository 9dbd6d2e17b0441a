package serve

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// DefaultAddress is the address of the pages if no other is given.
const DefaultAddress = "127.0.0.1:8080"

// maxPorts is how many ports after that of DefaultAddress are tried.
const maxPorts = 20

// Listen listens on an address, host:port. If the address is empty, it uses [DefaultAddress] or the
// next free port.
func Listen(address string) (net.Listener, error) {
	if address != "" {
		listener, err := net.Listen("tcp", address)
		if errors.Is(err, syscall.EADDRINUSE) {
			return nil, fmt.Errorf("listen on %s: another program uses that port; without --listen the next free port is used",
				address)
		}
		if err != nil {
			return nil, fmt.Errorf("listen on %s: %w (want host:port)", address, err)
		}
		return listener, nil
	}
	from := netip.MustParseAddrPort(DefaultAddress)
	for port := from.Port(); ; port++ {
		listener, err := net.Listen("tcp", netip.AddrPortFrom(from.Addr(), port).String())
		if err == nil {
			return listener, nil
		}
		if !errors.Is(err, syscall.EADDRINUSE) || port == from.Port()+maxPorts {
			return nil, fmt.Errorf("find a free port from %d: %w (--listen selects one)", from.Port(), err)
		}
	}
}

func isLoopback(address net.Addr) bool {
	tcp, ok := address.(*net.TCPAddr)
	return ok && tcp.IP.IsLoopback()
}

// URL returns the URL of a listener, and a warning if other machines can connect to it.
func URL(listener net.Listener) (url, warning string) {
	address := listener.Addr().String()
	if isLoopback(listener.Addr()) {
		return "http://" + address + "/", ""
	}
	if tcp, ok := listener.Addr().(*net.TCPAddr); ok && tcp.IP.IsUnspecified() {
		if name, err := os.Hostname(); err == nil {
			address = net.JoinHostPort(name, strconv.Itoa(tcp.Port))
		}
	}
	return "http://" + address + "/", "everyone who can connect to this machine can read all runs, without a password"
}

// policy allows the site's pages only its own style and script.
const policy = "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; img-src 'self' data:; " +
	"form-action 'self'; base-uri 'none'; frame-ancestors 'none'"

// checkRequest rejects requests that are not reads. If the server listens on loopback, it also rejects host names of
// other machines. This prevents DNS rebinding, by which a page of another site could read the runs.
func checkRequest(next http.Handler, loopback bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		to := deadlineWriter{w}
		to.extend()
		header := to.Header()
		header.Set("Content-Security-Policy", policy)
		header.Set("X-Content-Type-Options", "nosniff")
		header.Set("Referrer-Policy", "no-referrer")
		header.Set("Cross-Origin-Resource-Policy", "same-origin")
		header.Set("Cross-Origin-Opener-Policy", "same-origin")
		switch {
		case loopback && !isLocalName(r.Host):
			writeError(to, http.StatusMisdirectedRequest, "Wrong address",
				"This server only accepts requests for localhost and 127.0.0.1. For remote access start it with --listen, or "+
					"forward a port: ssh -L 8080:localhost:8080 HOST")
		case r.Method != http.MethodGet && r.Method != http.MethodHead:
			header.Set("Allow", "GET, HEAD")
			writeError(to, http.StatusMethodNotAllowed, "Method not allowed", "These pages are read-only.")
		default:
			next.ServeHTTP(to, r)
		}
	})
}

const writeTimeout = 30 * time.Second

// deadlineWriter extends the deadline with each write, so that slow downloads can complete.
type deadlineWriter struct{ http.ResponseWriter }

func (d deadlineWriter) Write(data []byte) (int, error) {
	d.extend()
	return d.ResponseWriter.Write(data)
}

func (d deadlineWriter) extend() {
	// Writers in tests do not support deadlines.
	_ = http.NewResponseController(d.ResponseWriter).SetWriteDeadline(time.Now().Add(writeTimeout))
}

func isLocalName(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	host = strings.TrimSuffix(strings.ToLower(strings.Trim(host, "[]")), ".")
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.Unmap().IsLoopback()
}
