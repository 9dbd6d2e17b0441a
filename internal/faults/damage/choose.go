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

// Written has the sizes of files by their paths below the data directory. The zeros at the end of a file do not count,
// since some programs allocate files in advance.
type Written map[string]int64

// numbers matches the decimal and hexadecimal numbers in a name.
var numbers = lazy.Compile(`[0-9a-fA-F]*[0-9][0-9a-fA-F]*`)

// Choose returns a random file that is not empty; "" if there is none. Files whose paths differ only in numbers are of
// one kind. Each kind is as likely as any other, because a small file with the vote matters as much as a large log.
func (w Written) Choose(random *rand.Rand) string {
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
	if random.IntN(2) == 0 { // the older ones may never be read again
		return names[len(names)-1]
	}
	return names[random.IntN(len(names))]
}

// edgeBytes is the size of the beginning and of the end of a file, where headers and trailers are.
const edgeBytes = 128

// ChooseByte returns a random offset in a file. A quarter are at its beginning, and an eighth at its end.
func (w Written) ChooseByte(random *rand.Rand, name string) int64 {
	size := w[name]
	switch random.IntN(8) {
	case 0, 1:
		return random.Int64N(min(size, edgeBytes))
	case 2:
		return size - 1 - random.Int64N(min(size, edgeBytes))
	}
	return random.Int64N(size)
}

// Following returns [Reply].Following for a byte. wal is the pattern of [Request].WAL: if it is not empty, only the
// last matching file of each directory can end with an interrupted write.
func (w Written) Following(name string, at int64, wal string) int64 {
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
