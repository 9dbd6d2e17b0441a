package docker

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/docker/docker/api/types"
	"github.com/docker/docker/client"
	"github.com/docker/go-connections/tlsconfig"

	hosts "github.com/capsize-raft/capsize/internal/clusters/ssh"
)

const loopback = "127.0.0.1"

// engine is a connection to Docker, or to Podman's service, which has the same API.
type engine struct {
	*client.Client
	version types.Version
	gateway *hosts.Gateway // the engine's machine, for ssh://
	machine string         // the address of published ports, from the gateway or from here
}

// connect connects to the engine and negotiates the API version.
func connect(ctx context.Context) (*engine, error) {
	at, err := findEndpoint()
	if err != nil {
		return nil, noEngine{fmt.Errorf("docker cluster: %w", err)}
	}
	e := &engine{machine: loopback}
	options, err := e.route(ctx, at)
	if err == nil {
		e.Client, err = client.NewClientWithOpts(
			append(options, client.WithVersionFromEnv(), client.WithAPIVersionNegotiation())...)
	}
	if err != nil {
		return nil, noEngine{fmt.Errorf("docker cluster: connect to the engine at %s: %w", at.host, err)}
	}
	ctx, cancel := context.WithTimeout(ctx, engineLimit)
	defer cancel()
	if e.version, err = e.ServerVersion(ctx); err != nil {
		if err = errors.Join(unreachable(at.host, err), e.Close()); client.IsErrConnectionFailed(err) {
			err = noEngine{err}
		}
		return nil, err
	}
	return e, nil
}

// route records how the engine's machine is reached, and returns the options of a client.
func (e *engine) route(ctx context.Context, at endpoint) ([]client.Opt, error) {
	address, err := url.Parse(at.host)
	if err != nil {
		return nil, err
	}
	transport := &http.Transport{MaxIdleConnsPerHost: removeAtOnce}
	own := client.WithHTTPClient(&http.Client{Transport: transport, CheckRedirect: client.CheckRedirect})
	switch name := address.Hostname(); {
	case address.Scheme == "ssh":
		e.gateway, err = hosts.NewGateway(ctx, strings.TrimPrefix(address.User.Username()+"@"+address.Host, "@"))
		transport.DialContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
			if strings.Trim(address.Path, "/") != "" { // the socket, as in Podman's URLs
				return e.gateway.Dial(ctx, "unix", address.Path)
			}
			return e.gateway.DialCommand(ctx, "exec docker system dial-stdio")
		}
		// In this order the transport keeps its dialer, and uses no HTTP proxy.
		return []client.Opt{client.WithHost("http://" + address.Host), own}, err
	case address.Scheme != "unix" && name != "" && name != "localhost" && !net.ParseIP(name).IsLoopback():
		e.machine = name
	}
	if at.tls == nil {
		return []client.Opt{client.WithTLSClientConfigFromEnv(), client.WithHost(at.host)}, nil
	}
	transport.TLSClientConfig, err = tlsconfig.Client(*at.tls)
	return []client.Opt{own, client.WithHost(at.host)}, err
}

// unreachable adds to an error of the engine what the user can do.
func unreachable(host string, err error) error {
	if strings.HasPrefix(host, "ssh://") {
		return fmt.Errorf("docker cluster: the SSH login works, but no Docker engine answers at %s: %w; check that "+
			"docker ps works for the user on that host", host, err)
	}
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("docker cluster: this user has no permission for the Docker engine at %s: %w; join the group "+
			"docker and log in again, run as root, or use --cluster local", host, err)
	}
	return fmt.Errorf("docker cluster: no Docker engine answers at %s: %w; start one (for Podman, podman system "+
		"service --time 0) or use --cluster local", host, err)
}

func (e *engine) isPodman() bool {
	return slices.ContainsFunc(e.version.Components, func(c types.ComponentVersion) bool {
		return strings.HasPrefix(c.Name, "Podman")
	})
}

// hasBridge reports whether the bridge of a Docker network is an interface of this machine. The
// bridges of a rootless engine, of Docker Desktop and of a remote engine are not. A trial connection
// cannot decide that: a container's address may also be that of a stranger in this machine's network.
func hasBridge(network string) bool {
	bridge, err := net.InterfaceByName(fmt.Sprintf("br-%.12s", network))
	if err != nil {
		return false
	}
	addresses, _ := bridge.Addrs() // none after an error
	return len(addresses) > 0
}
