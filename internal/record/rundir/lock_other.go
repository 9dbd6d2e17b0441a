//go:build !unix

package rundir

import (
	"errors"
	"fmt"
)

// Lock returns an error, because directories cannot be locked on this platform.
func Lock(d Directory) (release func(), err error) {
	return func() {}, fmt.Errorf("lock %s: %w", d, errors.ErrUnsupported)
}

// InProgress reports false, because directories cannot be locked on this platform.
func (d Directory) InProgress() bool { return false }
