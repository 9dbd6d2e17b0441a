package reference

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"path"
	"path/filepath"
	"strconv"

	"github.com/capsize-raft/capsize/internal/faults/damage"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/run/phases"
	"github.com/capsize-raft/capsize/internal/systems/refclient"
)

// flip is a bit that was flipped in a file.
type flip struct {
	name            string
	before, damaged []byte
}

// damage flips a bit in the files of a node that does not run, or undoes that.
func (h *host) damage(request damage.Request) (damage.Reply, error) {
	if request.Kind == damage.Restore {
		return h.restoreFile(request.Mark), nil
	}
	written, err := h.written(request.Files)
	if err != nil {
		return damage.Reply{}, err
	}
	name, at := h.chooseByte(written)
	if name == "" {
		return damage.Reply{}, errors.New("there is nothing to damage")
	}
	f := flip{name: filepath.Join(dataDir, name)}
	if f.before, err = h.disk.FS.ReadFile(f.name); err != nil {
		return damage.Reply{}, err
	}
	bit := h.cluster.random.IntN(8)
	f.damaged = bytes.Clone(f.before)
	f.damaged[at] ^= 1 << bit
	h.disk.WriteFile(f.name, f.damaged)
	h.disk.corrupted = true
	h.flips[request.Mark] = f
	return damage.Reply{
		What:      fmt.Sprintf("bit %d of byte %d of %s is flipped", bit, at, name),
		Following: h.following(written, name, at),
	}, nil
}

// chooseByte returns the byte to damage; no name if there is none. It avoids the bytes whose damage can look like an
// interrupted write. A correct node then loses an entry, which would leave the test undecided and its sweep unknown.
func (h *host) chooseByte(written damage.Written) (name string, at int64) {
	const maxDraws = 32
	for range maxDraws {
		name = written.Choose(h.cluster.random)
		if name == "" {
			break
		}
		at = written.ChooseByte(h.cluster.random, name)
		if h.following(written, name, at) >= h.cluster.writeSize() {
			break
		}
	}
	return name, at
}

// following returns [damage.Reply].Following for a byte.
func (h *host) following(written damage.Written, name string, at int64) int64 {
	if last := h.disk.lastWrite; last.name == filepath.Join(dataDir, name) && at < last.synced {
		return math.MaxInt32 // a later write shows that the byte was durable
	}
	return written.Following(name, at, refclient.WALFiles)
}

// writeSize returns how many bytes at the end of a log a correct node can take for an interrupted write.
func (c *cluster) writeSize() int64 { return phases.WriteSize(c.options.Clients, c.options.ValueSize) }

// restoreFile undoes a flip, unless the node has changed the file since.
func (h *host) restoreFile(mark string) damage.Reply {
	f := h.flips[mark]
	delete(h.flips, mark)
	if now, err := h.disk.FS.ReadFile(f.name); err != nil || !bytes.Equal(now, f.damaged) {
		return damage.Reply{What: "the damaged file has changed since"}
	}
	h.disk.WriteFile(f.name, f.before)
	return damage.Reply{What: "the bit is restored"}
}

// written returns the data files that match a pattern.
func (h *host) written(files string) (damage.Written, error) {
	dirs := []string{"log", "snapshots"}
	for group := 1; group < h.cluster.options.Groups.Count; group++ {
		dirs = append(dirs, "snapshots/"+strconv.Itoa(group))
	}
	written := make(damage.Written)
	for _, dir := range dirs {
		names, err := h.disk.FS.List(filepath.Join(dataDir, dir))
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			whole := filepath.Join(dataDir, dir, name)
			data, err := h.disk.FS.ReadFile(whole)
			if err != nil {
				return nil, err
			}
			if faultspec.MatchesFile(files, path.Join(dir, name)) {
				written[path.Join(dir, name)] = int64(len(bytes.TrimRight(data, "\x00")))
			}
		}
	}
	return written, nil
}
