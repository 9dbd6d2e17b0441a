package declared

// This file says how a node's directory holds what an image expects at an absolute path, such as /data or
// /etc/node.conf. A run can copy files only into that directory, so the agent or the simulator takes them from there.

import (
	"path"
	"strings"
)

// These names are relative to the directory of a node.
const (
	// FixedFiles is the directory whose files belong at the same paths below the root of the node's file system.
	FixedFiles = ".fixed-files"
	// FixedData begins the names of the copies that faults make of the data. In a pod, it also holds the data itself.
	FixedData = ".fixed-data"
)

// Staged returns the name below a node's directory to which a file is copied. A relative target is that name already.
func Staged(target string) string {
	if path.IsAbs(target) {
		return path.Join(FixedFiles, target)
	}
	return target
}

// TargetOf returns the path at which a node expects a file that has a name below its directory dir.
func TargetOf(dir, name string) string {
	if below, isFixed := strings.CutPrefix(name, FixedFiles+"/"); isFixed {
		return "/" + below
	}
	return path.Join(dir, name)
}
