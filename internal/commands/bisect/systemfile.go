package bisect

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/systems/command"
)

// A systemFile is the copy that a run has saved. [command.Load] cannot read it yet, because that needs the files to
// which it refers, and the run may come from another machine.
type systemFile struct {
	text []byte

	Directory string
	CopyOf    command.Origin `yaml:"copy-of"`
	Install   []string
	Files     []struct{ From string }
	Protos    []string
	Client    struct{ Program []string }
}

func readSystemFile(path string) (f *systemFile, err error) {
	f = new(systemFile)
	f.text, err = yamlfile.Read(path)
	if err == nil {
		err = yaml.Unmarshal(f.text, f)
	}
	if err != nil {
		return nil, fmt.Errorf("read the system file of the run: %w", err)
	}
	return f, nil
}

// A move replaces the paths in one checkout by those in another.
type move struct{ from, to string }

// apply replaces the paths in a text, which may be a command line. It leaves a text with a secret as it is, because no
// commit has the file of a secret.
func (m move) apply(text string) string {
	if strings.Contains(text, "secret(") {
		return text
	}
	return files.MovePaths(text, m.from, m.to)
}

// applyToYAML replaces the paths in all values below a node.
func (m move) applyToYAML(node *yaml.Node) {
	node.Value = m.apply(node.Value)
	for _, child := range node.Content {
		m.applyToYAML(child)
	}
}

// writeMoved writes the text of a system file to path, with its absolute paths moved. Its install command gets some
// environment variables, each of which has the form NAME=VALUE.
func writeMoved(path string, text []byte, moves []move, variables []string) error {
	var document yamlfile.Root
	if err := yamlfile.DecodeSaved(text, &document); err != nil {
		return err
	}
	if document.Node == nil {
		return errors.New("the system file is empty")
	}
	for _, m := range moves {
		m.applyToYAML(document.Node)
	}
	if install := yamlfile.ValueOf(document.Node, "install"); len(variables) > 0 && len(install.Content) > 0 {
		toNode := func(word string) *yaml.Node { return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: word} }
		install.Content = slices.Concat([]*yaml.Node{toNode("env")}, lists.Map(variables, toNode), install.Content)
	}
	moved, err := yaml.Marshal(document.Node)
	if err != nil {
		return err
	}
	return os.WriteFile(path, moved, 0o600)
}

// addClient copies the files of the client that a commit lacks from the user's directory to that of the commit. They
// belong to the test, and are often as new as the system file.
func (f *systemFile) addClient(users, commits string) error {
	if err := os.MkdirAll(commits, 0o755); err != nil {
		return err
	}
	for _, name := range slices.Concat(f.Client.Program, f.Protos) {
		from, to := filepath.Join(users, name), filepath.Join(commits, name)
		info, err := os.Stat(from)
		if err != nil || !info.Mode().IsRegular() || !filepath.IsLocal(name) || files.Exists(to) {
			continue
		}
		content, err := os.ReadFile(from)
		if err != nil {
			return err
		}
		if err := files.Create(to, info.Mode().Perm(), bytes.NewReader(content)); err != nil {
			return err
		}
	}
	return nil
}
