package edit

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

// Patch has the changes that give a program its hooks.
type Patch struct {
	// Files has the changed and the added files by their paths.
	Files map[string]*File
	// Losses has the hooks that the patch lacks.
	Losses []Loss
}

// File is a file with the text that is to be inserted into it.
type File struct {
	// Text is the text without the insertions. For an added file it is all of the text.
	Text       string
	insertions []insertion
}

// IsAdded reports whether the library itself lacks the file.
func (f *File) IsAdded() bool { return len(f.insertions) == 0 }

// Patched returns the text with the insertions.
func (f *File) Patched() []byte {
	return f.InsertInto([]byte(f.Text), func(offset int) int { return offset })
}

// InsertInto returns a rewritten copy of the file with the insertions. shift turns an offset of the file into the
// corresponding offset of the copy.
func (f *File) InsertInto(copied []byte, shift func(offset int) int) (patched []byte) {
	done := 0
	for _, i := range f.insertions {
		at := shift(i.at.Offset)
		patched = append(patched, copied[done:at]...)
		patched = append(patched, i.code...)
		done = at
	}
	return append(patched, copied[done:]...)
}

// patch returns the changes for the remaining hooks.
func (p *plan) patch() Patch {
	patch := Patch{Files: make(map[string]*File)}
	var needed []*declaration
	declared := make(map[string]bool)
	for _, h := range p.hooks {
		if h.cause != nil {
			if h.Check != "" {
				patch.Losses = append(patch.Losses, h.Lose(h.cause))
			}
			continue
		}
		needed = append(needed, h.declarations...)
		for _, i := range h.insertions {
			path := filepath.Join(i.in.dir, i.at.File)
			key := fmt.Sprint(path, i.at.Offset, i.code)
			if i.isShared && declared[key] {
				continue
			}
			declared[key] = true
			patch.Files[path] = cmp.Or(patch.Files[path], &File{Text: i.in.texts[i.at.File]})
			i.code = withPosition(i, h.fileName())
			patch.Files[path].insertions = append(patch.Files[path].insertions, i)
		}
	}
	for _, f := range patch.Files {
		slices.SortStableFunc(f.insertions, func(a, b insertion) int {
			return cmp.Or(cmp.Compare(a.at.Offset, b.at.Offset), cmp.Compare(a.rank, b.rank))
		})
	}
	for _, s := range p.sources {
		if text := s.text(needed); text != "" {
			patch.Files[filepath.FromSlash(s.path)] = &File{Text: text}
		}
	}
	return patch
}

// withPosition encloses inserted code in line directives, so that an error in it names its hook and not the library.
func withPosition(i insertion, hookFile string) string {
	shown := i.at.Shown.Filename
	if !filepath.IsAbs(shown) {
		shown = filepath.Join(i.in.dir, shown)
	}
	return fmt.Sprintf("/*line %s:1*/%s/*line %s:%d*/", hookFile, i.code, shown, i.at.Shown.Line)
}

// Download returns a directory within a release of a module, for [Library].Release. It returns "" if Go cannot get that
// release.
func Download(ctx context.Context, module, version, dir string) string {
	command := exec.CommandContext(ctx, "go", "mod", "download", "-json", module+"@"+version)
	// Inside a module, the command would follow its replacements, and could change its go.sum.
	command.Dir = os.TempDir()
	command.Env = append(os.Environ(), "GOWORK=off", "GOFLAGS=")
	output, err := command.Output()
	var cached struct{ Dir string }
	if err != nil || json.Unmarshal(output, &cached) != nil {
		return ""
	}
	return filepath.Join(cached.Dir, dir)
}
