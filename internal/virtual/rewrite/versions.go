package rewrite

import (
	"cmp"
	"go/token"
	"path/filepath"
	"strings"
)

// Origin says where a program has a package from.
type Origin struct {
	// Dir is the directory of the source.
	Dir string
	// Version is the version of the module that the program requires. It is empty in the main module.
	Version string
	// Replaces is the path of the module if other source replaces it, and Subdirectory is the place of the package in it.
	Replaces, Subdirectory string
}

// OriginOf returns the origin of a package, and whether the program links the package.
func (p *Program) OriginOf(importPath string) (o Origin, isLinked bool) {
	for _, pkg := range p.packages {
		if pkg.ImportPath != importPath || pkg.Module == nil {
			continue
		}
		o = Origin{Dir: pkg.Dir, Version: pkg.Module.Version}
		if pkg.Module.Replace.Path != "" {
			o.Replaces = pkg.Module.Path
			o.Subdirectory = filepath.FromSlash(strings.TrimPrefix(importPath, pkg.Module.Path))
		}
		return o, true
	}
	return o, false
}

// ReleaseOf returns the path and the version of a module that the program links, or "" if it has no version.
func (p *Program) ReleaseOf(module string) string {
	for _, pkg := range p.packages {
		if pkg.Module != nil && pkg.Module.Path == module && pkg.Module.Version != "" {
			return module + " " + cmp.Or(pkg.Module.Replace.Version, pkg.Module.Version)
		}
	}
	return ""
}

// Copy is the rewritten copy of a file.
type Copy struct {
	Path string
	// Size is the size of the original.
	Size int
	// growths are sorted by their offsets.
	growths []growth
}

// growth says that the copy has some more bytes than the original before an offset of the original.
type growth struct{ offset, bytes int }

// Shift returns the offset in the copy for one in the original. It follows the code that was inserted at that offset.
func (c *Copy) Shift(offset int) int {
	shifted := offset
	for _, g := range c.growths {
		if g.offset > offset {
			break
		}
		shifted += g.bytes
	}
	return shifted
}

// CopyOf returns the copy that [Program.Write] has made of a file, or nil.
func (p *Program) CopyOf(path string) *Copy { return p.copies[path] }

// copyAt describes the copy of the file, which has all its edits. start is the number of bytes that it has gained at
// its beginning.
func (s *source) copyAt(path string, start int) *Copy {
	c := &Copy{Path: path, Size: len(s.text), growths: []growth{{0, start}}}
	offsetOf := func(at token.Pos) int { return int(at - s.file.FileStart) }
	for _, e := range s.edits {
		c.growths = append(c.growths, growth{offsetOf(e.to), len(e.text) - int(e.to-e.from)})
	}
	return c
}
