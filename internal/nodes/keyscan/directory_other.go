//go:build !linux

package keyscan

import (
	"errors"
	"hash/maphash"
	"io"
	"io/fs"
	"os"
)

var nameSeed = maphash.MakeSeed()

// someNames returns the names in a directory, up to a number.
func someNames(path string, most int) ([]string, error) {
	dir, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = dir.Close() }() // it was only read
	names, err := dir.Readdirnames(most)
	if errors.Is(err, io.EOF) {
		return nil, nil
	}
	return names, err
}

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
