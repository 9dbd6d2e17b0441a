//go:build !linux

package programs

import (
	"context"
	"errors"
)

// Namespace is the name of this program.
const Namespace = "namespace"

// RunInNamespace returns an error: there are no user namespaces.
func RunInNamespace(context.Context) (int, error) { return 0, errors.ErrUnsupported }

// namespaceMain returns the same exit status as on Linux after an error.
func namespaceMain([]string) int { return 3 }
