// Package wait sleeps without ignoring a context, waits for concurrent calls, and uses channels without waiting.
package wait

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// Sleep waits until d has passed or ctx has ended. It reports false if ctx ended first.
func Sleep(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// Closed reports, without waiting, whether a channel is closed. Nothing may be sent on the channel.
func Closed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// Notify sends on a buffered channel without waiting. It does nothing if an earlier notice is still pending.
func Notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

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
