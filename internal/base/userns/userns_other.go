//go:build !linux

package userns

import (
	"errors"
	"syscall"
)

// Attributes returns nil, because only Linux has such namespaces.
func Attributes() *syscall.SysProcAttr { return nil }

// ReplaceUnmappedGroups does nothing, because only Linux has such namespaces.
func ReplaceUnmappedGroups(string) error { return nil }

// CanMount returns an error, because only Linux has such namespaces.
func CanMount() error { return errors.ErrUnsupported }
