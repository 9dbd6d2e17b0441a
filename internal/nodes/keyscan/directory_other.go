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

// someNames returns up to most names in a directory.
func someNames(path string, most int) ([]string, error) {
	dir, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = dir.Close() }() // The directory was only read.
	names, err := dir.Readdirnames(most)
	if errors.Is(err, io.EOF) {
		return nil, nil
	}
	return names, err
}

// describe returns the metadata of a file. It uses a hash of the path in place of an inode, so it cannot tell that one
// file has replaced another.
func describe(path string) (Info, fs.FileMode, error) {
	stat, err := os.Lstat(path)
	if err != nil {
		return Info{}, 0, err
	}
	info := Info{Inode: maphash.String(nameSeed, path), Size: stat.Size(), Changed: stat.ModTime().UnixNano()}
	return info, stat.Mode(), nil
}

func open(path string, _ Info) (io.ReaderAt, error) { return os.Open(path) }
