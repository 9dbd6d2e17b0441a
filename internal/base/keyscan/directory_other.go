//go:build !linux

package keyscan

import (
	"hash/maphash"
	"io"
	"io/fs"
	"os"
)

const directoryFlags = os.O_RDONLY

var nameSeed = maphash.MakeSeed()

// describe takes a file that has replaced another one for the same.
func describe(path string) (Info, fs.FileMode, error) {
	stat, err := os.Lstat(path)
	if err != nil {
		return Info{}, 0, err
	}
	info := Info{Inode: maphash.String(nameSeed, path), Size: stat.Size(), Changed: stat.ModTime().UnixNano()}
	return info, stat.Mode(), nil
}

func open(path string, _ Info) (io.ReaderAt, error) { return os.Open(path) }
