//go:build linux

package kernel

import (
	"errors"
	"os"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/faults/damage"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// SetDiskRules replaces the faults of the operations on the files in the host's data directory.
func (h *Host) SetDiskRules(rules []faultspec.Rule) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.disk.rules = h.disk.rules.Replace(rules)
	h.disk.rulesChanged.happen()
}

// SetStrictNames sets whether only an fsync of its directory makes the name of a file durable, as POSIX allows.
func (h *Host) SetStrictNames(strict bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.disk.strictNames = strict
}

// RuleFired reports whether an active rule has affected an operation.
func (h *Host) RuleFired(rule faultspec.Rule) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.disk.rules.HasFired(rule)
}

// Damage changes the files in the host's data directory. Its process must have ended, except for [damage.Keep].
func (h *Host) Damage(request damage.Request) (damage.Reply, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if request.Kind != damage.Keep {
		// The damage is that of durable files, and it replaces some of them by others.
		h.disk.saveAll()
		clear(h.disk.inodes)
	}
	defer h.disk.keys.AllChanged()
	request.Process = h.name
	request.Dir = h.disk.data
	request.Seed = h.random.Uint64()
	root := h.Dir()
	if !isBelow(root, request.Dir) {
		root = h.root
	}
	reply, err := damage.Apply(root, request.Dir, request)
	if err != nil { // the history must not have the real directory
		return reply, errors.New(strings.ReplaceAll(err.Error(), h.root, h.shownRoot()))
	}
	return reply, nil
}

// RemoveData removes the host's data directory. Its process must have ended.
func (h *Host) RemoveData() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.disk.data == "" || h.disk.data == h.Dir() {
		return errors.New("the data directory of the node is not known")
	}
	h.disk.saveAll()
	clear(h.disk.inodes)
	defer h.disk.keys.NamesChanged()
	return os.RemoveAll(h.disk.data)
}

// meetRules decides what happens to an operation on a file of the data, and waits as long as that takes. The error is
// that of the operation.
func (p *Process) meetRules(o faultspec.DiskOperation, realPath func() string) (faultspec.DiskVerdict, error) {
	d := &p.host.disk
	if len(d.rules) == 0 {
		return faultspec.DiskVerdict{}, nil
	}
	file := realPath()
	if !d.covers(file) {
		return faultspec.DiskVerdict{}, nil
	}
	o.File = strings.TrimPrefix(file, d.data+"/")
	verdict := d.rules.Judge(o, time.Now(), p.host.random)
	delayed := time.Now().Add(verdict.Delay)
	err := p.waitUntil(&d.rulesChanged, func(now time.Time) time.Time {
		switch {
		case d.rules.HasAny(verdict.Stalls):
			return time.Time{}
		case d.rules.HasAny(verdict.Slows):
			return delayed
		}
		return now
	})
	if err != nil {
		return faultspec.DiskVerdict{}, err
	}
	if verdict.Errno != 0 {
		return verdict, verdict.Errno
	}
	return verdict, nil
}
