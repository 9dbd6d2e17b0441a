package damage

import (
	"maps"
	"math"
	"math/rand/v2"
	"path"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
)

// writtenBytes maps the path of each file, relative to the data directory, to the number of bytes written to it. Zeros
// at the end of a file do not count, because some programs preallocate their files.
type writtenBytes map[string]int64

// numbers matches the decimal and hexadecimal numbers in a name.
var numbers = lazy.Compile(`[0-9a-fA-F]*[0-9][0-9a-fA-F]*`)

// Choose returns a random file that is not empty, or "" if there is none. Files whose paths differ only in numbers,
// such as the segments of a log, count as one kind. All kinds are equally likely, because the small file that holds the
// vote matters as much as a large log.
func (w writtenBytes) Choose(random *rand.Rand) string {
	byKind := make(map[string][]string)
	for _, name := range slices.Sorted(maps.Keys(w)) {
		if w[name] > 0 {
			kind := numbers.ReplaceAllString(name, "#")
			byKind[kind] = append(byKind[kind], name)
		}
	}
	if len(byKind) == 0 {
		return ""
	}
	kinds := slices.Sorted(maps.Keys(byKind))
	names := byKind[kinds[random.IntN(len(kinds))]]
	// The last file of a kind is preferred, because the node may never read the older ones again.
	if random.IntN(2) == 0 {
		return names[len(names)-1]
	}
	return names[random.IntN(len(names))]
}

// edgeBytes is the number of bytes at each end of a file that are likely to hold a header or a trailer.
const edgeBytes = 128

// ChooseByte returns a random offset in a file. It aims a quarter of its choices at the header and an eighth at the
// trailer, which a uniform choice would seldom hit in a large file.
func (w writtenBytes) ChooseByte(random *rand.Rand, name string) int64 {
	size := w[name]
	switch random.IntN(8) {
	case 0, 1:
		return random.Int64N(min(size, edgeBytes))
	case 2:
		return size - 1 - random.Int64N(min(size, edgeBytes))
	}
	return random.Int64N(size)
}

// Following returns the number of written bytes after the offset at, for [Reply].Following. It returns [math.MaxInt32]
// if the file cannot end with an interrupted write. wal is the pattern in [Request].WAL. If it is not empty, only the
// last matching file of each directory can end that way.
func (w writtenBytes) Following(name string, at int64, wal string) int64 {
	mayBeTorn := faultspec.MatchesFile(wal, name)
	for other, size := range w {
		isLater := other > name && size > 0 && path.Dir(other) == path.Dir(name)
		if wal != "" && isLater && faultspec.MatchesFile(wal, other) {
			mayBeTorn = false
		}
	}
	if !mayBeTorn {
		return math.MaxInt32
	}
	return w[name] - at - 1
}
