//go:build !linux

package agent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"syscall"
)

var errNotSupported = fmt.Errorf("the agent needs Linux, this is %s: %w", runtime.GOOS, errors.ErrUnsupported)

func isStopped(int) bool                        { return false }
func isOrphan(int) bool                         { return false }
func killGroup(int)                             {}
func ownGroup() *syscall.SysProcAttr            { return nil }
func signalName(signal syscall.Signal) string   { return signal.String() }
func newFilter(string, *Hello) (barrier, error) { return nil, errNotSupported }

func knock(netip.Addr, netip.AddrPort) error { return errNotSupported }

func (Life) kill() error { return errNotSupported }

// Guard guards nothing here.
func Guard(context.Context, *exec.Cmd) (int, error) { return 1, errNotSupported }

// ServeShared serves nothing here.
func ServeShared(context.Context, *os.File, io.Writer) error { return errNotSupported }

// Notes returns nil here.
func Notes() *os.File { return nil }
