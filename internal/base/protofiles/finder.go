package protofiles

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
)

// maxSearched bounds the files and directories among which a [Finder] looks for imports.
const maxSearched = 100_000

// missingImports is the error of files that do not compile while some of their imports were not found.
type missingImports struct {
	error
	names []string
}

// Finder loads .proto files whose import paths are not known yet. It is not safe for concurrent use.
type Finder struct {
	// Root is the absolute path of the directory below which imports are searched.
	Root string
	// Unread has the error of each buf workspace that [Finder.Load] could not read, by its path. Its modules get no
	// preference. The map is nil until an import was searched.
	Unread map[string]error

	// files are the .proto files below Root, and modules are the directories that its buf workspaces list.
	files, modules []string
}

// Load is like the function [Load] for one file, and also returns the import paths that it needs, relative to dir. Each
// is a list of candidates, of which the first was used. As in buf, only modules count if one of them has the import.
func (f *Finder) Load(dir, file string) (set *Set, importPaths [][]string, err error) {
	var used []string
	for {
		set, err = Load(dir, []string{file}, used)
		missing, isMissing := errors.AsType[missingImports](err)
		if !isMissing {
			return set, importPaths, err
		}
		before := len(used)
		for _, name := range missing.names {
			candidates := lists.Map(f.dirsWith(name), (&loader{dir: dir}).nameOf)
			if len(candidates) > 0 && !slices.Contains(used, candidates[0]) {
				used = append(used, candidates[0])
				importPaths = append(importPaths, candidates)
			}
		}
		if len(used) == before {
			return nil, nil, err
		}
	}
}

// dirsWith returns the directories in which an import would be found.
func (f *Finder) dirsWith(imported string) (dirs []string) {
	f.scan()
	for _, path := range f.files {
		if dir, isFound := strings.CutSuffix(path, filepath.FromSlash("/"+imported)); isFound {
			dirs = append(dirs, dir)
		}
	}
	modules := lists.Filter(dirs, func(dir string) bool { return slices.Contains(f.modules, dir) })
	if len(modules) > 0 {
		return modules
	}
	return dirs
}

func (f *Finder) scan() {
	if f.Unread != nil {
		return
	}
	f.Unread = make(map[string]error)
	seen := 0
	// A directory that cannot be read has no import to offer.
	_ = filepath.WalkDir(f.Root, func(path string, entry fs.DirEntry, err error) error {
		seen++
		switch name := filepath.Base(path); {
		case seen > maxSearched:
			return fs.SkipAll
		case err != nil, entry.IsDir() && path != f.Root && (name[0] == '.' || name == "node_modules"):
			return fs.SkipDir
		case strings.HasSuffix(name, ".proto"):
			f.files = append(f.files, path)
		case entry.Type().IsRegular() && (name == "buf.yaml" || name == "buf.work.yaml"):
			modules, err := modulesOf(path)
			if err != nil {
				f.Unread[path] = err
			}
			f.modules = append(f.modules, modules...)
		}
		return nil
	})
}

// modulesOf returns the directories that a buf workspace lists, in either version of its format.
func modulesOf(path string) ([]string, error) {
	var workspace struct {
		Directories []string
		Modules     []struct{ Path string }
	}
	text, err := yamlfile.Read(path)
	if err != nil {
		return nil, err
	}
	// The file is buf's, so its other keys and documents are no mistake.
	if err := yaml.Unmarshal(text, &workspace); err != nil {
		return nil, err
	}
	for _, module := range workspace.Modules {
		workspace.Directories = append(workspace.Directories, module.Path)
	}
	return lists.Map(workspace.Directories, func(dir string) string { return filepath.Join(filepath.Dir(path), dir) }), nil
}
