//go:build !linux

package guest

import (
	"errors"
	"unsafe"
)

func request(uintptr, int64, unsafe.Pointer) error { return errors.ErrUnsupported }
