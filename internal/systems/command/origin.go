package command

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
)

// Origin is the user's file from which a run has made its copy.
type Origin struct {
	// File is the absolute path of the file.
	File string `yaml:"file"`
	// Checkout is the root of its Git working tree, if it has one.
	Checkout string `yaml:"checkout,omitempty"`
	// SHA256 is the digest of its text at that time.
	SHA256 string `yaml:"sha256"`
}

// originOf returns the origin that copies of a file get.
func originOf(path string, text []byte) (*Origin, error) {
	absolute, err := filepath.Abs(path)
	if err != nil {
		return nil, fmt.Errorf("find %s: %w", path, err)
	}
	checkout, _ := files.Checkout(filepath.Dir(absolute))
	return &Origin{File: absolute, Checkout: checkout, SHA256: digestOf(text)}, nil
}

func digestOf(text []byte) string { return fmt.Sprintf("%x", sha256.Sum256(text)) }

// Origin returns the origin that copies of the file get. It is nil unless [Load] has read the file.
func (s *Spec) Origin() *Origin { return cmp.Or(s.CopyOf, s.origin) }

// HasChanged reports whether the file exists with another text than when it was copied.
func (o *Origin) HasChanged() bool {
	text, err := yamlfile.Read(o.File)
	return err == nil && digestOf(text) != o.SHA256
}

// Save writes a copy of the file that names its origin. Relative paths keep their meaning. The copy has a reference
// such as secret(env:DB_PASSWORD) in place of each secret, which this process and its children can resolve.
func (s *Spec) Save(path string) error {
	copied := *s
	copied.CopyOf = s.Origin()
	data, err := copied.marshal()
	if err == nil {
		data, err = mask.Refer(data)
	}
	if err != nil {
		return fmt.Errorf("save %s: %w", path, err)
	}
	return os.WriteFile(path, data, 0o644)
}
