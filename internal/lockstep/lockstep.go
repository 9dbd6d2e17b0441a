// Package lockstep runs unchanged Linux programs one thread at a time and in virtual time, so that a seed determines
// all that they do.
//
// [Run] starts a copy of this executable as the supervisor of a [job.Job]. The supervisor gets namespaces of its own
// (package isolate), starts the program there, and traces it and its descendants (package supervisor). It traces no
// other process, and none of them survives it. It also ends when its caller does.
package lockstep

import (
	"errors"
	"fmt"
)

// ErrUnavailable is wrapped by the error of a supervisor that cannot work on this machine, whatever the program is.
var ErrUnavailable = errors.New("this machine cannot run programs under the supervisor")

func unavailable(reason string) error { return fmt.Errorf("%w: %s", ErrUnavailable, reason) }
