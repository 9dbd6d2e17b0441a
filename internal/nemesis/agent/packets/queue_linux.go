package packets

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	maxQueued    = 1 << 20  // packets in the kernel; more than the shaper holds and the socket buffers
	receiveBytes = 16 << 20 // of the socket's buffer; what does not fit is dropped
	maxMessage   = 1 << 17  // bytes of a message: a packet of 64 KiB and its attributes
	maxVerdicts  = 8 << 10  // bytes of verdicts that are sent together, and one verdict more
	netlinkLimit = 2 * time.Second
	numbersTried = 32
	minNumber    = 0x4000 // below are the numbers that people choose
)

// queue is a queue of packets in the kernel that this process answers for. When its socket is
// closed the kernel drops what is still held, and the bypass of the rule lets pass what comes.
type queue struct {
	number uint16
	file   *os.File // not blocking: so it can be closed under a read
}

// openQueue binds a free queue of this network namespace.
func openQueue() (*queue, error) {
	socket, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_RAW|unix.SOCK_CLOEXEC|unix.SOCK_NONBLOCK, unix.NETLINK_NETFILTER)
	if err != nil {
		return nil, fmt.Errorf("open netlink: %w", err)
	}
	q := &queue{file: os.NewFile(uintptr(socket), "netlink")}
	err = unix.SetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, receiveBytes)
	if errors.Is(err, unix.EPERM) { // in a user namespace net.core.rmem_max is the limit
		err = unix.SetsockoptInt(socket, unix.SOL_SOCKET, unix.SO_RCVBUF, receiveBytes)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("set the receive buffer: %w", err), q.file.Close())
	}
	if err := q.bind(); err != nil {
		return nil, errors.Join(err, q.file.Close())
	}
	params := append(binary.BigEndian.AppendUint32(nil, 0xffff), 2) // copy complete packets
	err = q.configure(configParams, params)
	if err == nil {
		err = q.configure(configMax, binary.BigEndian.AppendUint32(nil, maxQueued))
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("set up queue %d: %w", q.number, err), q.file.Close())
	}
	return q, nil
}

func (q *queue) bind() error {
	var err error
	for range numbersTried {
		q.number = uint16(minNumber + rand.IntN(1<<16-minNumber))
		err = q.configure(configCommand, []byte{1, 0, 0, 0})
		if !errors.Is(err, unix.EBUSY) && !errors.Is(err, unix.EPERM) { // EPERM: another's, or no right
			break
		}
	}
	if err != nil {
		return fmt.Errorf("bind a packet queue: %w", err)
	}
	return nil
}

// configure asks for one thing and waits for the acknowledgement. No rule leads to the queue
// yet, so nothing else can arrive.
func (q *queue) configure(kind uint16, value []byte) error {
	if err := q.file.SetDeadline(time.Now().Add(netlinkLimit)); err != nil {
		return err
	}
	if _, err := q.file.Write(encode(messageConfig, flagAcknowledge, q.number,
		appendAttribute(nil, kind, value))); err != nil {
		return err
	}
	answer := make([]byte, maxMessage)
	n, err := q.file.Read(answer)
	if err != nil {
		return err
	}
	_, err = parse(answer[:n])
	return errors.Join(err, q.file.SetDeadline(time.Time{}))
}

// send sends verdicts. The socket returns an error for packets that the kernel has already released, as it does when a
// chain is deleted.
func (q *queue) send(verdicts []byte) error {
	_, err := q.file.Write(verdicts)
	return err
}

// unread returns how many packets the kernel has dropped because the socket's buffer was full.
func (q *queue) unread() (uint64, error) {
	raw, err := q.file.SyscallConn()
	if err != nil {
		return 0, err
	}
	var info [unix.SK_MEMINFO_VARS]uint32
	size := uint32(unsafe.Sizeof(info))
	var errno unix.Errno
	err = raw.Control(func(socket uintptr) {
		_, _, errno = unix.Syscall6(unix.SYS_GETSOCKOPT, socket, unix.SOL_SOCKET, unix.SO_MEMINFO,
			uintptr(unsafe.Pointer(&info)), uintptr(unsafe.Pointer(&size)), 0)
	})
	if errno != 0 {
		err = fmt.Errorf("count the unread packets: %w", errno)
	}
	return uint64(info[unix.SK_MEMINFO_DROPS]), err
}
