package wait

// This file does something on several nodes, or on their processes or disks, at the same time.

import (
	"errors"
	"slices"
	"sync"
)

// ForEach calls do for each element, waits for all, and returns their errors in the order of the list.
func ForEach[E any](list []E, do func(E) error) error {
	_, err := ForEachLine(list, func(element E) (string, error) { return "", do(element) })
	return err
}

// ForEachLine is like [ForEach], and also returns the lines that are not empty, in the order of the list.
func ForEachLine[E any](list []E, do func(E) (line string, err error)) ([]string, error) {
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
