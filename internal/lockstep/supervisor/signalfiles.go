//go:build linux && amd64

package supervisor

import (
	"slices"

	"golang.org/x/sys/unix"

	"github.com/capsize-raft/capsize/internal/lockstep/tracee"
)

// signalFile is a signalfd. A real one is ready if the thread that polls it has a signal, so it would never be ready
// for the supervisor, whose poll would also remove its event from an epoll set. The program therefore gets an eventfd,
// which is made ready for each thread that has a signal of the mask.
type signalFile struct {
	eventFile
	mask    uint64
	isReady bool
}

// createSignalFile handles signalfd(2), which also changes the mask of an existing file.
func (s *supervisor) createSignalFile(t *thread) bool {
	p := t.process
	fd, mask := t.Arg(0), t.Load[uint64](t.Arg(1))
	p.notify() // a signal of the mask may be pending already
	if int32(fd) != -1 {
		file := p.signalFileOf(fd)
		if file == nil {
			return true // the kernel knows the right error
		}
		file.mask = mask
		return t.answer(int64(int32(fd)))
	}
	var flags uint64 // they have the same values for an eventfd
	if t.Call() == unix.SYS_SIGNALFD4 {
		flags = t.Arg(3)
	}
	if !s.substitute(t, unix.SYS_EVENTFD2, 0, flags) {
		return false
	}
	if t.Result() >= 0 {
		p.signalFiles = append(p.signalFiles, &signalFile{eventFile: s.adoptEventFile(t), mask: mask})
	}
	return true
}

// signalFileOf returns the signalFile to which a descriptor refers, or nil.
func (p *process) signalFileOf(fd uint64) *signalFile {
	id := p.eventFileID(fd)
	for _, file := range p.signalFiles {
		if file.id == id {
			return file
		}
	}
	return nil
}

func (p *process) hasReadySignalFile() bool {
	return slices.ContainsFunc(p.signalFiles, func(file *signalFile) bool { return file.isReady })
}

// updateSignalFiles makes the files of a process show the signals that one of its threads can read.
func (t *thread) updateSignalFiles() {
	p := t.process
	if len(p.signalFiles) == 0 || !t.wasSignaled && !p.hasReadySignalFile() {
		return
	}
	p.signalFiles = slices.DeleteFunc(p.signalFiles, func(file *signalFile) bool { return !file.findDescriptor(p) })
	status := t.File("status")
	pending := pendingSignals(status) & status.Number("SigBlk", 16) // any other signal is about to be delivered
	t.wasSignaled = false
	for _, file := range p.signalFiles {
		isReady := pending&file.mask != 0
		t.wasSignaled = t.wasSignaled || isReady
		if isReady == file.isReady {
			continue
		}
		file.isReady = isReady
		own := p.copyDescriptor(int(file.descriptor))
		if isReady {
			_, _ = unix.Write(own, tracee.Bytes([]int64{1})) // the counter is 0
		} else {
			_, _ = unix.Read(own, make([]byte, 8)) // the counter is 1
		}
		closeDescriptor(own)
	}
}

// signalInfo is siginfo_t. A timer has its ID and overruns in place of pid and uid, and a child its status in value.
type signalInfo struct {
	signal, errno, code, _ int32
	pid, uid               uint32
	value                  uint64
	_                      [96]byte
}

// fromTimer is SI_TIMER, the code of a signal that a timer has sent.
const fromTimer = -2

// readSignal handles the read of a signalFile that is ready. It takes one signal with sigtimedwait(2).
func (s *supervisor) readSignal(t *thread, file *signalFile) bool {
	const recordSize, maskSize = 128, 8
	if t.Call() != unix.SYS_READ {
		return unsupported("readv or recv on a signalfd", "let it use read")(s, t)
	}
	if t.Arg(2) < recordSize {
		return t.fail(unix.EINVAL)
	}
	buffer := t.Arg(1) // the kernel reads the mask from it, and then writes the signal to it
	t.Store(buffer, file.mask)
	if !s.substitute(t, unix.SYS_RT_SIGTIMEDWAIT, buffer, buffer, 0, maskSize) {
		return false
	}
	if t.Result() < 0 {
		return true
	}
	info := t.Load[signalInfo](buffer)
	record := unix.SignalfdSiginfo{Signo: uint32(info.signal), Errno: info.errno, Code: info.code}
	if info.code == fromTimer {
		record.Tid, record.Overrun = info.pid, info.uid
	} else {
		record.Pid, record.Uid = info.pid, info.uid
	}
	if info.code < 0 {
		record.Int, record.Ptr = int32(info.value), info.value
	} else if unix.Signal(info.signal) == unix.SIGCHLD {
		record.Status = int32(info.value)
	}
	t.Store(buffer, record)
	t.Regs.Rax = recordSize
	t.StoreRegs()
	return true
}
