package command

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// reservedDirs are the top directories of a container that belong to the kernel or to the agent.
var reservedDirs = []string{"", "capsize", "dev", "proc", "sys"}

// checkPaths validates the directories of a node.
func (s *Spec) checkPaths() error {
	if s.WorkingDir != "" && (s.Image == "" || !path.IsAbs(s.WorkingDir)) {
		return fmt.Errorf("working-dir: %q: want an image, and an absolute path in it", s.WorkingDir)
	}
	if !s.allowsPath(s.Data) {
		return fmt.Errorf("data: %q: want a directory below the node's, %s", s.Data, orFixedPath)
	}
	if path.IsAbs(s.Data) && s.CreatesData != nil && *s.CreatesData {
		return errors.New("creates-data: an absolute data directory always exists, like a volume; let the node create " +
			"a directory below it")
	}
	return nil
}

const orFixedPath = "or with an image an absolute path outside of /capsize, /dev, /proc and /sys"

// allowsPath reports whether a run may write to a path, which may be empty. Only a node in a container has a file
// system of its own.
func (s *Spec) allowsPath(name string) bool {
	if !path.IsAbs(name) {
		return name == "" || filepath.IsLocal(name)
	}
	top, _, _ := strings.Cut(path.Clean(name)[1:], "/")
	return s.Image != "" && !slices.Contains(reservedDirs, top)
}

// dataIn returns the data directory of the node whose own directory is dir.
func (s *Spec) dataIn(dir string) string {
	if path.IsAbs(s.Data) {
		return path.Clean(s.Data)
	}
	return path.Join(dir, s.Data)
}

func (s *Spec) checkAliases() error {
	for _, host := range slices.Sorted(maps.Keys(s.Aliases)) {
		node := s.Aliases[host]
		switch {
		case s.Image == "":
			return errors.New("aliases: only the containers of an image have them")
		case !plainName.MatchString(host) || !nodeName.MatchString(node):
			return fmt.Errorf("aliases: %q: want a host name with its node, as in {store1: n1}", host)
		case nodeName.MatchString(host) && host != node:
			return fmt.Errorf("aliases: %q: that is the host name of another node", host)
		}
	}
	return nil
}
