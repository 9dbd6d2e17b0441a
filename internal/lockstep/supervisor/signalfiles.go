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
	// hasNews is true if a signal has come since the file became ready, which is a new edge for epoll.
	hasNews bool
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
		if isReady == file.isReady && !(isReady && file.hasNews) {
			continue
		}
		file.isReady = isReady
		file.hasNews = false
		own := p.copyDescriptor(int(file.descriptor))
		if isReady {
			_, _ = unix.Write(own, tracee.Bytes([]int64{1})) // the counter cannot overflow
		} else {
			_, _ = unix.Read(own, make([]byte, 8)) // the counter is not 0
		}
		closeDescriptor(own)
	}
}

func (p *process) renewSignalFiles() {
	for _, file := range p.signalFiles {
		file.hasNews = true
	}
}

// readySignalFile returns the signalFile that a thread reads, if that has a signal. Otherwise it returns nil.
func (t *thread) readySignalFile() *signalFile {
	if !t.process.hasReadySignalFile() || t.Call() != unix.SYS_READ && t.Call() != unix.SYS_READV {
		return nil
	}
	if file := t.process.signalFileOf(t.Arg(0)); file != nil && file.isReady {
		return file
	}
	return nil
}

// readSignals handles the read of a signalFile that is ready. It takes the signals with sigtimedwait(2).
func (s *supervisor) readSignals(t *thread, file *signalFile) bool {
	const recordSize, maskSize = 128, 8
	const maskAt, timeoutAt, infoAt = tracee.ScratchAddress, tracee.ScratchAddress + 8, tracee.ScratchAddress + 64
	buffers := t.buffers()
	room := sizeOf(buffers) / recordSize
	if room == 0 {
		return t.fail(unix.EINVAL)
	}
	t.Store(maskAt, file.mask)
	t.Store(timeoutAt, unix.Timespec{})
	var records []unix.SignalfdSiginfo
	for int64(len(records)) < room {
		signal, hasStopped := s.perform(t, unix.SYS_RT_SIGTIMEDWAIT, maskAt, infoAt, timeoutAt, maskSize)
		if !hasStopped {
			return false
		}
		if signal < 0 {
			break
		}
		records = append(records, recordOf(s.completeSignal(t.process, t.Load[signalInfo](infoAt))))
	}
	data := tracee.Bytes(records)
	for _, b := range buffers {
		part := data[:min(b.length, uint64(len(data)))]
		t.Write(b.address, part)
		data = data[len(part):]
	}
	return t.setResult(int64(len(records)) * recordSize)
}

func recordOf(info signalInfo) unix.SignalfdSiginfo {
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
	return record
}
