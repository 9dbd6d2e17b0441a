//go:build !unix

package bridge

import "errors"

// execNode returns an error, because a process cannot replace its program here.
func execNode(_, _ []string) error { return errors.ErrUnsupported }
