package disk

import (
	"context"
	"fmt"
	"time"

	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
)

// Keys returns what the layer has seen of the keys of a script since the first call, without a number of changes that
// the caller has already. The layer reads the files below its mount, so no fault affects that or counts it. It ignores
// the names with some prefixes.
func (d *Disk) Keys(ctx context.Context, ignored []string, skipped int) (keyscan.Report, error) {
	a, err := d.ask(ctx, request{Do: doKeys, Ignored: ignored, Skipped: skipped})
	return a.Keys, err
}

// reportKeys answers [Disk.Keys].
func (l *undoLog) reportKeys(q request) keyscan.Report {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.keys == nil {
		dir := keyscan.Directory{Path: fmt.Sprintf("/proc/self/fd/%d", l.root), Ignored: append(q.Ignored, trashName)}
		began := time.Now()
		l.keys = keyscan.New(dir, func() time.Duration { return time.Since(began) }, true)
	}
	return l.keys.Report(q.Skipped)
}

// noteWriteback is called for a write without a caller, with which the kernel saves a page of a mapped file.
func (l *undoLog) noteWriteback() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.keys.WroteLate()
}
