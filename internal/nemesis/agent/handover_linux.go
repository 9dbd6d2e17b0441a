package agent

import (
	"errors"
	"os"
	"syscall"
)

func socketPair() (first, second *os.File, err error) {
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, nil, err
	}
	return os.NewFile(uintptr(fds[0]), "socket"), os.NewFile(uintptr(fds[1]), "socket"), nil
}

func encodeFile(file *os.File) []byte { return syscall.UnixRights(int(file.Fd())) }

// errNoFile is the result if the receiver has too many open files.
var errNoFile = errors.New("the message has no file")

func decodeFile(control []byte) (*os.File, error) {
	messages, err := syscall.ParseSocketControlMessage(control)
	if err != nil || len(messages) == 0 {
		return nil, errors.Join(errNoFile, err)
	}
	fds, err := syscall.ParseUnixRights(&messages[0])
	if err != nil || len(fds) == 0 {
		return nil, errors.Join(errNoFile, err)
	}
	return os.NewFile(uintptr(fds[0]), "socket"), nil
}
