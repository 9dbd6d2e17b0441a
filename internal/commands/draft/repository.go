package draft

import (
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/commands/draft/compose"
)

// These limits keep the search short in a directory that is much more than one server's repository.
const (
	maxEntries      = 50_000
	maxComposeFiles = 40
	maxSourceFiles  = 1000
)

var (
	composeName = lazy.Compile(`(?i)^(.*[._-])?compose([._-].*)?\.ya?ml$`)
	// usualComposeName matches the files that Compose reads without being told to.
	usualComposeName = lazy.Compile(`(?i)^(docker-)?compose\.ya?ml$`)
	composeKey       = lazy.Compile(`(?m)^(services|include) *:|"services" *:`)
	clientKey        = lazy.Compile(`(?m)^client *:`)
	// foreignDir matches directories with tools, results of builds, or the code of others.
	foreignDir = lazy.Compile(`^(\.(git|hg|cache|venv|tox|devcontainer|cargo|m2|local)|venv|vendor|node_modules|target|` +
		`third[_-]?party|testdata|site-packages|runs|.*@v\d.*)$`)
	// testPath matches the paths of files that probably serve only tests or examples.
	testPath      = lazy.Compile(`(?i)(^|[/_.-])(tests?|e2e|bench\w*|jepsen|mocks?)[/_.-]|^examples?/`)
	programSource = lazy.Compile(`\.(go|py|java|kt|scala|clj|rs|m?[jt]s|[cfh]s|cc?|cpp|cxx|h|hpp|exs?|erl|rb|` +
		`ml|zig|php|swift|dart|lua|nim)$|entrypoint|^application`)
	// networking matches source code that may accept connections.
	networking = lazy.Compile(`(?i)listen|socket|serve|http|rpc|tcp|\bbind\(|\bnet\b|["']/`)
)

// IsCompose reports whether a path names an existing compose file.
func IsCompose(path string) bool {
	text, err := compose.ReadText(path)
	if err != nil {
		return files.Exists(path) && composeName.MatchString(filepath.Base(path))
	}
	looksLikeOne := composeKey.MatchString(text) || usualComposeName.MatchString(filepath.Base(path))
	return looksLikeOne && !clientKey.MatchString(text)
}

// repository lists the files below a directory by their absolute paths, those nearest to it first.
type repository struct {
	root      string
	files     []string
	isPartial bool
}

// scan lists the directory of the system file if that looks like the top of a project, and else the working directory.
// It does not enter other repositories, or follow links to directories.
func scan(dir string) (*repository, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	isMarker := func(e os.DirEntry) bool {
		return e.Name() == ".git" || e.Name() == "go.mod" || isProto(e.Name()) || composeName.MatchString(e.Name())
	}
	if !slices.ContainsFunc(entries, isMarker) {
		dir, err = os.Getwd()
		if err != nil {
			return nil, err
		}
	}
	r := &repository{root: dir}
	seen := 0
	for queue := []string{dir}; len(queue) > 0 && !r.isPartial; queue = queue[1:] {
		entries, _ := os.ReadDir(queue[0]) // The data of a container often belongs to root.
		for _, entry := range entries {
			path := filepath.Join(queue[0], entry.Name())
			if !entry.IsDir() {
				r.files = append(r.files, path)
			} else if !foreignDir.MatchString(entry.Name()) && !files.Exists(filepath.Join(path, ".git")) {
				queue = append(queue, path)
			}
		}
		seen += len(entries)
		r.isPartial = seen > maxEntries
	}
	return r, nil
}

// find returns the files whose names match.
func (r *repository) find(matches func(name string) bool) []string {
	return lists.Filter(r.files, func(path string) bool { return matches(filepath.Base(path)) })
}

func (r *repository) servesTests(path string) bool {
	name, _ := files.RestBelow(path, r.root)
	return testPath.MatchString(name)
}

// composeFiles returns the compose files, the most promising first.
func (r *repository) composeFiles() []string {
	paths := r.find(func(name string) bool {
		return composeName.MatchString(name) && !strings.Contains(name, ".override.")
	})
	paths = lists.Filter(paths, IsCompose)
	lists.Rank(paths, func(path string) bool { return !r.servesTests(path) },
		func(path string) bool { return usualComposeName.MatchString(filepath.Base(path)) })
	return paths[:min(len(paths), maxComposeFiles)]
}

// findCluster returns the cluster of the chosen compose file, or of the one that most likely has a cluster. It returns
// nil if there is none. A file that cannot be read is an error if it is the main one or the only one.
func (w *writer) findCluster(chosen string) (*cluster, error) {
	paths := w.repo.composeFiles()
	if chosen != "" {
		path, err := filepath.Abs(chosen)
		if err != nil {
			return nil, err
		}
		paths = []string{path}
	}
	var best *cluster
	var bestScore int
	var usable []string
	for _, path := range paths {
		name := w.relative(path)
		project, err := compose.Load(path)
		isMain := filepath.Dir(path) == w.repo.root && usualComposeName.MatchString(filepath.Base(path))
		if err != nil && (isMain || len(paths) == 1) {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		if err != nil {
			w.noteUnread(path, err)
			continue
		}
		nodes, score := project.Nodes()
		if score == 0 {
			w.note("%s is left out, because none of its services looks like a node: %s.", name, few(namesOf(project.Services)))
			continue
		}
		usable = append(usable, name)
		if score > bestScore {
			best = &cluster{project: project, source: name, nodes: nodes}
			bestScore = score
		}
	}
	if best == nil {
		return nil, nil
	}
	best.rivals = lists.Filter(usable, func(name string) bool { return name != best.source })
	w.Sources = append(w.Sources, best.source)
	if err := best.read(); err != nil {
		return nil, fmt.Errorf("%s: %w", best.source, err)
	}
	return best, nil
}

func namesOf(services []compose.Service) []string {
	return lists.Map(services, func(s compose.Service) string { return s.Name })
}

// hasServer reports whether any source file may belong to a server. If there are too many to read, it assumes so.
func (r *repository) hasServer() bool {
	paths := r.find(programSource.MatchString)
	return len(paths) > maxSourceFiles || slices.ContainsFunc(paths, func(path string) bool {
		text, err := compose.ReadText(path)
		return err != nil || networking.MatchString(text)
	})
}

// serverSources yields the paths and the texts of the source files below a directory, except for tests and tools.
func (r *repository) serverSources(dir string) iter.Seq2[string, string] {
	paths := lists.Filter(r.find(programSource.MatchString), func(path string) bool {
		name, isBelow := files.RestBelow(path, dir)
		// Many Java packages begin with com.example.
		return isBelow && !helperPath.MatchString(strings.ReplaceAll(name, "/example/", "/"))
	})
	return func(yield func(string, string) bool) {
		for _, path := range paths[:min(len(paths), maxSourceFiles)] {
			text, err := compose.ReadText(path)
			if err == nil && !yield(path, text) {
				return
			}
		}
	}
}
