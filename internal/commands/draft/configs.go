package draft

import (
	"cmp"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/usertext"
	"github.com/capsize-raft/capsize/internal/commands/draft/compose"
)

// maxConfigs bounds the templates that a draft puts beside the system file.
const maxConfigs = 10

var (
	configPath = lazy.Compile(`[\w./-]*\w\.(?:ya?ml|toml|json|conf|config|cfg|ini|properties|hcl|xml|txt)\b`)
	// secretPath matches files whose whole text may be a secret, and must therefore not be copied into a template.
	secretPath = lazy.Compile(`(?i)secret|passw|token|credential|\.(key|pem|crt)$`)
)

// findConfigs adds the configuration files that the settings name, and that lie in a mounted directory or in the build
// context. If each node names another file, all get one template at the path of the first.
func (w *writer) findConfigs(c *cluster) {
	named := slices.Concat(c.arguments, c.variables)
	if len(c.arguments) == 0 {
		line := strings.Join(c.dockerfile.CommandLine(c.nodes[0]), " ")
		named = append(named, setting{texts: slices.Repeat([]string{line}, len(c.nodes))})
	}
	for _, s := range named {
		names := lists.Map(s.texts, configPath.FindString)
		sources := make([]string, len(names))
		for i, name := range names {
			sources[i] = c.sourceOf(c.nodes[i], name)
		}
		if !slices.Contains(sources, "") && w.addConfig(c, c.absolute(names[0]), sources) {
			c.unifyPaths(names)
		}
	}
}

// sourceOf returns the file on this machine from which a file of a node's container probably comes, or else "".
func (c *cluster) sourceOf(node compose.Service, name string) string {
	if name == "" {
		return ""
	}
	target := c.absolute(name)
	for _, mount := range node.Mounts {
		rest, isMounted := files.RestBelow(target, mount.Target)
		if isMounted && (mount.Source == "" || dataWord.MatchString(mount.Target)) {
			return ""
		}
		if isMounted {
			return filepath.Join(mount.Source, rest)
		}
	}
	// The Dockerfile may copy any directory of the context to any place, so the longest common end of the paths decides.
	for rest := target[1:]; node.Build.Context != "" && rest != ""; _, rest, _ = strings.Cut(rest, "/") {
		if direct := filepath.Join(node.Build.Context, rest); files.Exists(direct) {
			return direct
		}
	}
	return ""
}

// addConfig makes a file of each node a setting if it needs a template, and reports whether it has done so.
func (w *writer) addConfig(c *cluster, target string, sources []string) bool {
	isKnown := slices.ContainsFunc(c.configs, func(s setting) bool { return s.name == target })
	if isKnown || len(c.configs) == maxConfigs || secretPath.MatchString(target) {
		return false
	}
	var texts []string
	for _, source := range sources {
		text, err := compose.ReadText(source)
		isText := usertext.CheckEncoding([]byte(text)) == nil && !strings.Contains(text, "-----BEGIN")
		if err != nil || !isText || len(text) > maxSettingBytes || !files.IsReallyBelow(source, w.repo.root) {
			return false
		}
		texts = append(texts, text)
	}
	if lists.AllEqual(texts) && !c.Mentions(texts[0], 0) && !loopback.MatchString(texts[0]) {
		return false
	}
	c.configs = append(c.configs, setting{target, lists.Map(texts, c.project.ReferToSecrets)})
	return true
}

func haveSameText(paths []string) bool {
	first, _ := compose.ReadText(paths[0]) // The test below reads it again.
	return lists.All(paths, func(path string) bool {
		text, err := compose.ReadText(path)
		return err == nil && text == first
	})
}

// writeFiles writes what is copied to each node, and adds the templates to the draft.
func (w *writer) writeFiles(c *cluster, copies []fileCopy) {
	if len(copies)+len(c.configs) == 0 {
		return
	}
	w.section("The nodes in %s mount or name these files. A template gives the text of each node's own file.", c.source)
	w.line("files:")
	for _, file := range copies {
		w.line("  - {from: %s, to: %s}", scalar(file.from), scalar(file.to))
	}
	stem := strings.TrimSuffix(filepath.Base(w.path), filepath.Ext(w.path))
	for _, config := range c.configs {
		name := stem + "." + plainName(path.Base(config.name))
		for w.Templates[name+".tmpl"] != "" {
			name += "-other"
		}
		name += ".tmpl"
		text := w.template(c, config, "")
		w.Templates[name] = cmp.Or(text, "\n")
		w.noteSecrets(text)
		if mistakes.GapsIn(text) {
			name = mistakes.GapMark(name + ", once you have filled the gaps in that file")
		}
		w.line("  - {from: %s, to: %s, template: true}", scalar(name), scalar(config.name))
	}
}
