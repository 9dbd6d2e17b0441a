package local

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"runtime"
	"strconv"
)

// portRequest is a request for a port.
type portRequest struct {
	what   string // for error messages
	assign func(address string)
}

// Free ports are searched below the range that the kernel uses for outgoing connections, so that no
// connection can use one between the search and the node's bind.
const (
	minPort          = 10240
	ephemeralDefault = 32768 // if the system does not report it
	maxPort          = 65535
	tries            = 100

	// Ports are reserved in blocks of this size, so that two checkers that search at the same time
	// do not find the same free ports.
	blockSize = 128
)

// choosePorts assigns a port to each request: those from base on, or free ones. Free ports are
// reserved against other checkers until release is called.
func choosePorts(requests []portRequest, base int) (release func(), err error) {
	if base != 0 {
		if err := checkFree(requests, base); err != nil {
			return nil, fmt.Errorf("%w; choose others with --base-port, or 0 for free ones", err)
		}
		assign(requests, base)
		return func() {}, nil
	}
	blocks := (len(requests) + blockSize - 1) / blockSize
	last := (ephemeralFrom()-minPort)/blockSize - blocks
	if last < 0 {
		return nil, fmt.Errorf("there are not %d ports below %d, where the kernel's range for outgoing connections "+
			"begins: choose others with --base-port", len(requests), ephemeralFrom())
	}
	var problem error
	for range tries {
		base := minPort + blockSize*rand.IntN(last+1)
		if release, problem = reserve(base, blocks); problem != nil {
			continue
		}
		if problem = checkFree(requests, base); problem == nil {
			assign(requests, base)
			return release, nil
		}
		release()
	}
	return nil, fmt.Errorf("no block of %d free ports on loopback after %d tries: %w", len(requests), tries, problem)
}

// ephemeralFrom returns the first port that the kernel uses for outgoing connections (ip(7),
// ip_local_port_range).
func ephemeralFrom() int {
	var from int
	data, err := os.ReadFile("/proc/sys/net/ipv4/ip_local_port_range")
	if err != nil {
		return ephemeralDefault
	}
	if _, err := fmt.Sscan(string(data), &from); err != nil || from < minPort+blockSize {
		return ephemeralDefault
	}
	return from
}

// reserve reserves blocks of ports against other checkers by binding an abstract socket for each
// (unix(7)): these sockets have the same scope as the ports, leave no file, and are released when
// the process ends. On systems without them nothing is reserved.
func reserve(base, blocks int) (release func(), err error) {
	var held []net.Listener
	release = func() {
		for _, l := range held {
			_ = l.Close() // it has no connections
		}
	}
	if runtime.GOOS != "linux" {
		return release, nil
	}
	for i := range blocks {
		l, err := net.Listen("unix", fmt.Sprintf("@capsize-ports-%d", base+i*blockSize))
		if err != nil {
			release()
			return nil, fmt.Errorf("another run has reserved the ports from %d on: %w", base+i*blockSize, err)
		}
		held = append(held, l)
	}
	return release, nil
}

func address(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

func assign(requests []portRequest, base int) {
	for i, r := range requests {
		r.assign(address(base + i))
	}
}

// checkFree returns an error for the first port that is in use.
func checkFree(requests []portRequest, base int) error {
	for i, r := range requests {
		if err := free(base + i); err != nil {
			return fmt.Errorf("port %d for %s is not free: %w", base+i, r.what, err)
		}
	}
	return nil
}

func free(port int) error {
	if port < 1 || port > maxPort {
		return errors.New("want a port from 1 to " + strconv.Itoa(maxPort))
	}
	tcp, err := net.Listen("tcp", address(port))
	if err != nil {
		return err
	}
	if err := tcp.Close(); err != nil {
		return err
	}
	udp, err := net.ListenPacket("udp", address(port))
	if err != nil {
		return err
	}
	return udp.Close()
}
