package draft

import (
	"cmp"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/commands/draft/compose"
)

// fileCopy is an entry of the key files. Its source may be a gap.
type fileCopy struct{ from, to string }

var (
	pathWord   = lazy.Compile(`[\w./-]+`)
	dataWord   = lazy.Compile(`(?i)data|stor(e|age)|state|persist|(\b|_)(wal|db)(\b|_)|/var/lib/`)
	logWord    = lazy.Compile(`(?i)[/_-]logs?(/|$)|(snapshots?|cache|node_modules)$`)
	configWord = lazy.Compile(`(?i)conf|^/etc/|cert|tls|ssl|secret|script|\.(ya?ml|toml|json|properties|sh|jar|py|ini)$`)
	// dataSetting matches a setting with a directory for data, which is its group.
	dataSetting = lazy.Compile(`(?i)(?:(?:data|storage|store|state|raft|wal|db).?(?:dir|directory|path)|log.dirs|` +
		`(?:\b|_)(?:data|storage)|-dir)["']?[=:\x00] *["']?([\w./-]+)`)
)

// sortMounts decides what each mount of the nodes is for, and adds the configuration files to the cluster. It
// returns the paths in a container at which a node can keep data, and the files that need no template.
func (w *writer) sortMounts(c *cluster) (volumes []string, copies []fileCopy) {
	for _, column := range c.alignMounts() {
		first := column[slices.IndexFunc(column, func(m compose.Mount) bool { return m.Target != "" })]
		sources := lists.Map(column, func(m compose.Mount) string { return m.Source })
		info, err := os.Stat(first.Source)
		hasProject := files.IsBelow(c.project.Path, first.Source)
		isOutput := dataWord.MatchString(first.Target) || logWord.MatchString(first.Target)
		hasFiles := err == nil && (!info.IsDir() || lists.AllEqual(sources) && !isOutput)
		isInput := first.IsReadOnly || hasProject || hasFiles || first.Source != "" && configWord.MatchString(first.Target)
		targets := lists.Map(column, func(m compose.Mount) string { return m.Target })
		switch {
		case !isInput:
			volumes = append(volumes, c.unifyPaths(targets))
		case first.Source == c.nodes[0].Build.Context && c.dockerfile.CopiesContext:
			w.note("The mount at %s is left out, because the Dockerfile copies the same directory.", first.Target)
		case first.Source != "" && !files.IsBelow(first.Source, w.repo.root):
			w.note("The mount at %s is left out, because its source is outside of the repository.", first.Target)
		default:
			copies = append(copies, w.addInput(c, c.unifyPaths(targets), column)...)
		}
	}
	return volumes, copies
}

// alignMounts returns the corresponding mounts of all nodes: those with the same target, or else at the same position.
// A node that lacks one has the zero value there.
func (c *cluster) alignMounts() (columns [][]compose.Mount) {
	for i, node := range c.nodes {
		for position, mount := range node.Mounts {
			mount.Target = path.Join("/", mount.Target)
			at := slices.IndexFunc(columns, func(column []compose.Mount) bool {
				return slices.ContainsFunc(column, func(m compose.Mount) bool { return m.Target == mount.Target })
			})
			isParallel := i > 0 && len(node.Mounts) == len(c.nodes[0].Mounts) && position < len(columns)
			if at < 0 && isParallel && columns[position][i].Target == "" {
				at = position
			}
			if at < 0 {
				at = len(columns)
				columns = append(columns, make([]compose.Mount, len(c.nodes)))
			}
			columns[at][i] = mount
		}
	}
	return columns
}

// unifyPaths returns one path for the paths of all nodes, which is possible because each has its own container. If they
// differ, it changes the settings that name them. If no setting does, the result is a gap.
func (c *cluster) unifyPaths(paths []string) string {
	present := lists.Filter(paths, func(name string) bool { return name != "" })
	if lists.AllEqual(present) {
		return present[0]
	}
	if !lists.All(present, c.mentions) {
		return mistakes.GapMark("one path for all nodes instead of " + few(present))
	}
	for _, s := range c.settings() {
		for node, own := range paths {
			s.texts[node] = pathWord.ReplaceAllStringFunc(s.texts[node], func(word string) string {
				if own != "" && strings.HasPrefix(word+"/", own+"/") {
					return present[0] + word[len(own):]
				}
				return word
			})
		}
	}
	return present[0]
}

// addInput handles a file or a directory that the nodes mount at target. It returns what can simply be copied.
func (w *writer) addInput(c *cluster, target string, column []compose.Mount) (copies []fileCopy) {
	sources := lists.Filter(lists.Map(column, func(m compose.Mount) string { return m.Source }),
		func(source string) bool { return source != "" })
	if len(sources) == 0 && column[0].Text != "" {
		c.configs = append(c.configs, setting{target, lists.Map(column, func(m compose.Mount) string { return m.Text })})
		return nil
	}
	missing := []fileCopy{{mistakes.GapMark("one source for what the services mount at " + target), target}}
	info, err := os.Stat(cmp.Or(sources...))
	isComplete := len(sources) == len(c.nodes)
	switch {
	case err != nil:
		return missing
	case isComplete && !info.IsDir() && w.addConfig(c, target, sources):
		return nil
	case isComplete && info.IsDir() && (!lists.AllEqual(sources) || configWord.MatchString(target)):
		if w.addConfigsBelow(c, target, sources) {
			sources = sources[:1]
		}
	}
	if !lists.AllEqual(sources) && !haveSameText(sources) {
		return missing
	}
	if !isComplete {
		w.assume("mount-"+target, "every node may get %s, although only some services mount it", target)
	}
	return []fileCopy{{w.relative(sources[0]), target}}
}

// addConfigsBelow adds the configuration files in a directory of each node. It reports whether all other files are
// the same for all nodes.
func (w *writer) addConfigsBelow(c *cluster, target string, dirs []string) (isRestEqual bool) {
	isRestEqual = true
	for _, file := range w.repo.files {
		name, isBelow := files.RestBelow(file, dirs[0])
		// A file that a setting names is found through that setting, which also says which node reads it.
		if !isBelow || lists.AllEqual(dirs) && c.mentions(path.Base(name)) {
			continue
		}
		sources := lists.Map(dirs, func(dir string) string { return filepath.Join(dir, name) })
		if !w.addConfig(c, path.Join(target, name), sources) && !haveSameText(sources) {
			isRestEqual = false
		}
	}
	return isRestEqual
}

// writeData writes the directory for durable data. Its candidates are the volumes, and the directories outside of them
// that a setting names.
func (w *writer) writeData(c *cluster, volumes []string) {
	candidates := lists.Union(volumes, lists.Map(lists.Filter(c.dockerfile.Volumes, path.IsAbs), path.Clean))
	isConfigured := make(map[string]bool)
	for _, dirs := range c.configuredData() {
		at := slices.IndexFunc(candidates, func(dir string) bool { return files.IsBelow(c.absolute(dirs[0]), dir) })
		if at < 0 {
			at = len(candidates)
			candidates = append(candidates, c.absolute(c.unifyPaths(dirs)))
		}
		isConfigured[candidates[at]] = true
	}
	lists.Rank(candidates, func(dir string) bool { return isConfigured[dir] }, dataWord.MatchString)
	w.section("Disk faults reach this directory, and a run starts without data. The candidates come from %s.", c.source)
	if c.dockerfile.Exists && !c.dockerfile.HasUnknownDir {
		w.comment("", "By its Dockerfile, a relative path in the program probably begins at %s", c.absolute("."))
	}
	value := choose(candidates)
	if len(candidates) == 0 || !isConfigured[candidates[0]] && logWord.MatchString(candidates[0]) {
		value = gap(oneOf(append(candidates, "an absolute path")) + "; remove this line if a node stores nothing")
	} else if w.hasServer && len(candidates) == 1 {
		w.assume("data", "the program really keeps all of its durable data in %s", candidates[0])
	}
	w.line("data: %s", value)
}

// configuredData returns the data directory of each node, for each setting that gives one to all nodes.
func (c *cluster) configuredData() (all [][]string) {
	isResolvable := c.nodes[0].WorkingDir+c.dockerfile.WorkingDir != ""
	for _, s := range c.settings() {
		var dirs []string
		for _, text := range s.texts {
			found := dataSetting.FindStringSubmatch(text)
			if found == nil || path.Ext(found[1]) != "" || found[1] == "/" {
				continue
			}
			isPath := strings.Contains(found[1], "/") || dataWord.MatchString(found[1])
			if path.IsAbs(found[1]) || isResolvable && isPath {
				dirs = append(dirs, strings.TrimSuffix(found[1], "/"))
			}
		}
		if len(dirs) == len(c.nodes) {
			all = append(all, dirs)
		}
	}
	return all
}
