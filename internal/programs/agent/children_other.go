//go:build !linux

package agent

func ignoreChildren() {}
