package serve

import (
	"io"
	"path"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/secrets"
)

// maskOf returns the mask for the secrets in the plan and the system file of a run.
func (s *Server) maskOf(dir string) *mask.Mask {
	m := new(mask.Mask)
	m.YAML(string(s.read(dir + "/plan.yaml")))
	m.YAML(string(s.read(dir + "/system.yaml")))
	return m
}

// shownFile is a file of a run as the server sends it: a text without its obvious secrets.
type shownFile struct {
	size    int64
	masked  bool // it differs from the stored file
	writeTo func(io.Writer) error
}

// showFile returns how the first size bytes of a file are sent. A file may grow meanwhile.
func showFile(m *mask.Mask, name string, file io.ReaderAt, size int64) (shownFile, error) {
	stored := func() io.Reader { return io.NewSectionReader(file, 0, size) }
	end := strings.ToLower(path.Ext(name))
	if !texts[end] {
		return shownFile{size: size, writeTo: func(w io.Writer) error {
			_, err := io.CopyN(w, stored(), size)
			return err
		}}, nil
	}
	var names []string
	if end == ".yaml" && size <= maxReadBytes { // a flag and its value can be on different lines
		data, err := io.ReadAll(stored())
		if err != nil {
			return shownFile{}, err
		}
		var text string
		text, names = new(mask.Mask).YAML(string(data))
		stored = func() io.Reader { return strings.NewReader(text) }
	}
	shownSize, changed, err := secrets.CopyLines(io.Discard, stored(), name, m.Text)
	return shownFile{size: shownSize, masked: changed || len(names) > 0, writeTo: func(w io.Writer) error {
		_, _, err := secrets.CopyLines(w, stored(), name, m.Text)
		return err
	}}, err
}
