// Package proctest helps tests of processes: it waits for conditions and answers, reserves addresses, reads the states
// of processes, and runs a test in a network namespace of its own.
package proctest

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/base/procstat"
)

// limit is for a busy machine: no test measures speed.
const limit = 20 * time.Second

// Eventually waits until a condition holds, and fails the test if it takes too long.
func Eventually(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(limit); !holds(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("not within %s: %s", limit, what)
		}
	}
}

// Answered repeats a request while it times out: on a busy machine an answer can take longer than the request's limit.
func Answered[T any](t testing.TB, request func() (T, error)) (answer T, err error) {
	t.Helper()
	Eventually(t, "the request is answered", func() bool {
		answer, err = request()
		return !errors.Is(err, context.DeadlineExceeded)
	})
	return answer, err
}

// Address returns an address of a loopback host on which the test can listen, also several times. No other program gets
// its port meanwhile: the kernel does not choose the port of an open connection.
func Address(t testing.TB, host string) string {
	t.Helper()
	listener, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = listener.Close() }() // only the port is needed
	for _, connect := range []func() (net.Conn, error){
		func() (net.Conn, error) { return net.Dial("tcp", listener.Addr().String()) }, listener.Accept,
	} {
		conn, err := connect()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() }) // it was never used
	}
	return listener.Addr().String()
}

// State returns the state of a process, as /proc has it; 0 if there is none.
func State(pid int) byte {
	stat, _ := procstat.Read(pid)
	return stat.State
}

// Gone reports whether a process has ended. A zombie has.
func Gone(pid int) bool { return State(pid) == 0 || State(pid) == 'Z' }
