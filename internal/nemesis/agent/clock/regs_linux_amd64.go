package clock

import "golang.org/x/sys/unix"

// programCounter returns where a stopped thread will continue.
func programCounter(tid int) (uint64, error) {
	var regs unix.PtraceRegs
	err := unix.PtraceGetRegs(tid, &regs)
	return regs.Rip, err
}
