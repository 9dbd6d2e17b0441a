package guest

import (
	"syscall"
	"unsafe"
)

func request(kind uintptr, number int64, data unsafe.Pointer) error {
	_, _, errno := syscall.RawSyscall6(syscall.SYS_PRCTL, Option, kind, uintptr(number), uintptr(data), 0, 0)
	if errno != 0 {
		return errno
	}
	return nil
}
