//go:build !linux

package container

func ignoreChildren() {}
