// Package each does something on several nodes at the same time.
package each

import (
	"errors"
	"slices"
	"sync"
)

// Do calls do for each node, waits for all, and returns their errors in the order of the nodes.
func Do(nodes []string, do func(node string) error) error {
	_, err := Lines(nodes, func(node string) (string, error) { return "", do(node) })
	return err
}

// Lines is like [Do], and also returns the lines that are not empty, in the order of the nodes.
func Lines(nodes []string, do func(node string) (line string, err error)) ([]string, error) {
	lines := make([]string, len(nodes))
	problems := make([]error, len(nodes))
	var work sync.WaitGroup
	for i, node := range nodes {
		work.Go(func() { lines[i], problems[i] = do(node) })
	}
	work.Wait()
	lines = slices.DeleteFunc(lines, func(line string) bool { return line == "" })
	if len(lines) == 0 {
		lines = nil
	}
	return lines, errors.Join(problems...)
}
