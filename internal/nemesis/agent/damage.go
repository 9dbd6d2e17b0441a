package agent

import (
	"fmt"
	"path"
	"path/filepath"
	"slices"

	"github.com/capsize-raft/capsize/internal/faults/damage"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/declared"
)

// Damage changes the data files of a process, or restores them. The process must not run, except for the kind keep.
type Damage struct {
	Process string `json:"process"`
	Dir     string `json:"dir"`
	Kind    string `json:"kind"`
	Mark    string `json:"mark"`            // identifies the copies, so that each damage restores its own
	Files   string `json:"files,omitempty"` // pattern (path.Match) of names or paths below Dir; empty: all
	Seed    uint64 `json:"seed,omitempty"`
	Bytes   int64  `json:"bytes,omitempty"` // of truncate: how many are lost
	WAL     string `json:"wal,omitempty"`   // of flip: the pattern of [clusters.Process].WAL
}

// DamageReply answers Damage.
type DamageReply struct {
	What string `json:"what"` // what was read back, for people: "bit 3 of byte 512 of 000001.wal is 1 now"
	// Following, for a flip, is the number of bytes that the file has after the damaged one, without zeros at its end.
	// It is very large for a file that cannot end with an interrupted write.
	Following int64 `json:"following,omitempty"`
	// RolledBack, for a restore, is true if it has undone more than a change of one byte.
	RolledBack bool `json:"rolledBack,omitempty"`
}

func (d *Damage) validate() error {
	if err := validateName("process", d.Process); err != nil {
		return err
	}
	if err := validateName("mark", d.Mark); err != nil || !filepath.IsLocal(d.Mark) || filepath.Base(d.Mark) != d.Mark {
		return fmt.Errorf("damage: mark %q, want a plain name", d.Mark)
	}
	if kinds := []string{
		damage.Keep, faultspec.DamageFlip, faultspec.DamageTruncate, damage.Wipe, faultspec.DamageSwap, damage.Restore,
	}; !slices.Contains(kinds, d.Kind) {
		return fmt.Errorf("damage %q, want one of %v", d.Kind, kinds)
	}
	if _, err := path.Match(d.Files, ""); err != nil {
		return fmt.Errorf("damage files %q: %w", d.Files, err)
	}
	if d.Kind == faultspec.DamageTruncate && d.Bytes < 1 {
		return fmt.Errorf("damage: truncate by %d bytes, want at least 1", d.Bytes)
	}
	return nil
}

// damageFiles handles a request.
func damageFiles(host *Hello, d Damage) (DamageReply, error) {
	root := host.Dir
	copies := d.Dir
	if host.isFixedData(d.Dir) {
		root = "/"
		copies = filepath.Join(host.Dir, declared.FixedData)
	}
	reply, err := damage.Apply(root, copies, damage.Request(d))
	return DamageReply(reply), err
}
