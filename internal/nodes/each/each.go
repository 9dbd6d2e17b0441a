// Package each does something on several nodes, or on their processes or disks, at the same time.
package each

import (
	"errors"
	"slices"
	"sync"
)

// Do calls do for each element, waits for all, and returns their errors in the order of the list.
func Do[E any](list []E, do func(E) error) error {
	_, err := Lines(list, func(element E) (string, error) { return "", do(element) })
	return err
}

// Lines is like [Do], and also returns the lines that are not empty, in the order of the list.
func Lines[E any](list []E, do func(E) (line string, err error)) ([]string, error) {
	lines := make([]string, len(list))
	problems := make([]error, len(list))
	var work sync.WaitGroup
	for i, element := range list {
		work.Go(func() { lines[i], problems[i] = do(element) })
	}
	work.Wait()
	lines = slices.DeleteFunc(lines, func(line string) bool { return line == "" })
	if len(lines) == 0 {
		lines = nil
	}
	return lines, errors.Join(problems...)
}
