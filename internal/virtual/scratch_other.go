//go:build !linux

package virtual

import "os"

func scratchParent() string { return os.TempDir() }
