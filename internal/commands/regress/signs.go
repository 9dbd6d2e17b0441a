package regress

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"regexp"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/words"
)

// Sign is something by which the run directory of a violation shows its bug. It has either Has or Lacks.
type Sign struct {
	Files string `yaml:"files"` // a pattern such as nodes/*/db.log
	Has   string `yaml:"has"`   // a regular expression that matches in one of the files
	Lacks string `yaml:"lacks"` // one that matches in none of them
}

func (s Sign) validate() error {
	if s.Files == "" || (s.Has == "") == (s.Lacks == "") {
		return errors.New("want files, and either has or lacks")
	}
	_, err := regexp.Compile(cmp.Or(s.Has, s.Lacks))
	return err
}

// isIn reports whether a run directory has the sign.
func (s Sign) isIn(dir fs.FS) bool {
	pattern, err := regexp.Compile(cmp.Or(s.Has, s.Lacks))
	if err != nil {
		return false
	}
	paths, _ := fs.Glob(dir, s.Files) // a malformed pattern matches nothing
	matches := slices.ContainsFunc(paths, func(path string) bool {
		text, err := fs.ReadFile(dir, path)
		return err == nil && pattern.MatchString(words.Uncoloured(string(text)))
	})
	return len(paths) > 0 && matches == (s.Has != "")
}

// HasSigns reports whether a run directory has all signs of the bug.
func (c Case) HasSigns(dir string) bool {
	return !slices.ContainsFunc(c.Signs, func(s Sign) bool { return !s.isIn(os.DirFS(dir)) })
}
