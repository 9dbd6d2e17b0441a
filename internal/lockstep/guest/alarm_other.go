//go:build !linux

package guest

import (
	"errors"
	"time"
)

type timerFile struct{}

func newTimerFile(func()) (*timerFile, error) { return nil, errors.ErrUnsupported }

func (*timerFile) set(time.Duration) {}
func (*timerFile) close()            {}
