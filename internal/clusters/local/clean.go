package local

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/platform"
)

// Clean removes the network namespaces of runs whose checker has ended, or with force those of all
// runs, and returns their names. The agents have already stopped the processes in them.
func Clean(force bool) ([]string, error) {
	entries, err := os.ReadDir(netnsDir)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list network namespaces: %w", err)
	}
	var removed []string
	var problems []error
	for _, entry := range entries {
		pid, ours := ownerOf(entry.Name())
		if !ours || !force && platform.Kill(pid, 0) == nil {
			continue
		}
		if err := removeNamespace(entry.Name()); err != nil {
			problems = append(problems, err)
			continue
		}
		removed = append(removed, entry.Name())
	}
	return removed, errors.Join(problems...)
}

// ownerOf returns the ID of the process that created a namespace, which is part of its name.
func ownerOf(name string) (pid int, ours bool) {
	rest, ours := strings.CutPrefix(name, namespacePrefix)
	number, _, found := strings.Cut(rest, "-")
	pid, err := strconv.Atoi(number)
	return pid, ours && found && err == nil && pid > 0
}
