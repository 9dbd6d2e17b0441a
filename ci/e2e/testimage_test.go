package e2e

// This file makes container images of programs on this machine, for tests that have no registry. An image has the
// programs and their libraries, and no shell.

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path"
	"regexp"
	"runtime"
	"slices"
)

// testImage describes an image. The fields in JSON are those of its configuration.
type testImage struct {
	Programs map[string]string `json:"-"` // local files, by their path in the image
	Files    map[string]string `json:"-"` // contents, by path

	Entrypoint, Cmd, Env []string `json:",omitempty"`
	User, WorkingDir     string   `json:",omitempty"`

	Volumes map[string]struct{} `json:",omitempty"`
}

var libraryPattern = regexp.MustCompile(`(/\S+) \(0x`)

// Archive returns the image under a name such as "store:test", in the format that docker load and ctr import read.
func (i testImage) Archive(name string) ([]byte, error) {
	local := maps.Clone(i.Programs)
	files := make(map[string][]byte)
	for _, program := range i.Programs {
		listed, _ := exec.Command("ldd", program).Output() // it fails for a static program
		for _, match := range libraryPattern.FindAllStringSubmatch(string(listed), -1) {
			local[match[1]] = match[1]
		}
	}
	for to, from := range local {
		var err error
		if files[to], err = os.ReadFile(from); err != nil {
			return nil, err
		}
	}
	for to, content := range i.Files {
		files[to] = []byte(content)
	}
	layer, err := archive(files)
	if err != nil {
		return nil, err
	}
	config, _ := json.Marshal(map[string]any{ // strings and lists of them cannot fail
		"architecture": runtime.GOARCH, "os": "linux", "config": i,
		"rootfs": map[string]any{"type": "layers", "diff_ids": []string{fmt.Sprintf("sha256:%x", sha256.Sum256(layer))}},
	})
	manifest, _ := json.Marshal([]map[string]any{
		{"Config": "config.json", "RepoTags": []string{name}, "Layers": []string{"layer.tar"}},
	})
	return archive(map[string][]byte{"/layer.tar": layer, "/config.json": config, "/manifest.json": manifest})
}

// archive returns a tar file of files with absolute paths, and of their directories.
func archive(files map[string][]byte) ([]byte, error) {
	for _, name := range slices.Collect(maps.Keys(files)) {
		for dir := path.Dir(name); dir != "/"; dir = path.Dir(dir) {
			files[dir+"/"] = nil
		}
	}
	var data bytes.Buffer
	w := tar.NewWriter(&data)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		err := w.WriteHeader(&tar.Header{Name: name[1:], Mode: 0o755, Size: int64(len(files[name]))})
		if _, failed := w.Write(files[name]); err != nil || failed != nil {
			return nil, errors.Join(err, failed)
		}
	}
	err := w.Close()
	return data.Bytes(), err
}
