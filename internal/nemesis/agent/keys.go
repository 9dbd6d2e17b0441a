package agent

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/internal/nodes/keyscan"
)

// Keys asks when the keys of a script appeared in the files of a process, were synced, and disappeared. The first
// request starts the observation, and chooses its files. A layer over the data sees each write and each fsync. Without
// one the agent polls the files.
type Keys struct {
	Process string            `json:"process"`
	Files   keyscan.Directory `json:"files"`
	Skipped int               `json:"skipped,omitempty"` // the number of changes that the controller has already
}

const (
	keysTimeout = time.Second
	// pollInterval is the shortest time between two polls. All sessions of a process poll at the same times, because
	// waking up takes as long as a poll.
	pollInterval = 20 * time.Millisecond
	// pollBytesPerSecond makes the polls of large files rarer. It is about one percent of what a processor can read.
	pollBytesPerSecond = 16 << 20
)

func (k *Keys) validate() error {
	if k.Files.Path == "" {
		return errors.New("keys: the directory is missing")
	}
	return validateName("process", k.Process)
}

// keySource is where the answers to [Keys] come from.
type keySource struct {
	once   sync.Once
	report func(ctx context.Context, skipped int) (keyscan.Report, error)
}

func (k Keys) handle(a *agent, _ uint64) (keyscan.Report, error) {
	a.keys.once.Do(func() { a.keys.report = k.start(a) })
	ctx, cancel := context.WithTimeout(a.ctx, keysTimeout)
	defer cancel()
	return a.keys.report(ctx, k.Skipped)
}

// start starts the observation. It ends with the layer, because a later one would report all keys again.
func (k Keys) start(a *agent) func(context.Context, int) (keyscan.Report, error) {
	c, err := a.disks.find(k.Process)
	if err != nil {
		p := keyPoller{requests: make(chan keyRequest)}
		go p.run(a.ctx, k.Files) // nothing waits for it, because a file system may hang
		return p.report
	}
	c.mu.Lock()
	layer := c.layer
	c.mu.Unlock()
	return func(ctx context.Context, skipped int) (keyscan.Report, error) {
		if layer == nil {
			return keyscan.Report{}, errors.New("keys: the data was not covered at the first request")
		}
		return layer.Keys(ctx, k.Files.Ignored, skipped)
	}
}

// keyPoller polls files in a goroutine of its own.
type keyPoller struct{ requests chan keyRequest }

type keyRequest struct {
	skipped int
	reply   chan<- keyscan.Report // has room for one
}

// run polls at intervals and for each request, until ctx ends.
func (p keyPoller) run(ctx context.Context, files keyscan.Files) {
	began := time.Now()
	watcher := keyscan.New(files, func() time.Duration { return time.Since(began) }, false)
	timer := time.NewTimer(pollInterval)
	defer timer.Stop()
	for {
		var request keyRequest
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		case request = <-p.requests:
		}
		pause := time.Duration(watcher.Poll()) * (time.Second / pollBytesPerSecond)
		timer.Reset(time.Until(time.Now().Add(pause + pollInterval).Truncate(pollInterval)))
		if request.reply != nil {
			request.reply <- watcher.Report(request.skipped)
		}
	}
}

func (p keyPoller) report(ctx context.Context, skipped int) (keyscan.Report, error) {
	reply := make(chan keyscan.Report, 1)
	select {
	case p.requests <- keyRequest{skipped, reply}:
	case <-ctx.Done():
		return keyscan.Report{}, ctx.Err()
	}
	select {
	case report := <-reply:
		return report, nil
	case <-ctx.Done():
		return keyscan.Report{}, ctx.Err()
	}
}
