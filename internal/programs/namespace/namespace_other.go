//go:build !linux

package namespace

import (
	"context"
	"errors"
)

// Name is the name of this program.
const Name = "namespace"

// Run returns an error: there are no user namespaces.
func Run(context.Context) (int, error) { return 0, errors.ErrUnsupported }

// Main returns the same exit status as on Linux after an error.
func Main([]string) int { return 3 }
