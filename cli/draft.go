package cli

import (
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/commands/draft"
	"github.com/capsize-raft/capsize/internal/commands/lab"
	"github.com/capsize-raft/capsize/internal/systems/command"
)

const schemaLine = "# yaml-language-server: $schema=" + schemaFile

const modelFile = "model.star"

// newSystemFiles returns a system file and what belongs beside it. The file is the general example if the repository
// describes no server, or if it is tried on a node at once, which its gaps would prevent.
func newSystemFiles(path, composeFile string, client *clientProgram, trying bool) ([]projectFile, *draft.Draft, error) {
	dir := filepath.Dir(path)
	info, err := os.Stat(dir)
	if err != nil || !info.IsDir() {
		return nil, nil, harness.InvalidValue("FILE", path, "a file in a directory that exists")
	}
	options := draft.Options{Path: path, Compose: composeFile, Header: schemaLine, Model: modelFile}
	example := command.MarkedStarter(path, "")
	if client != nil {
		options.Client = &draft.Client{Keys: client.keys, Install: client.install}
		example = command.MarkedStarter(path, client.keysWithInstall())
	}
	drafted := new(draft.Draft)
	if !trying {
		drafted, err = draft.New(options)
	}
	if err != nil {
		const maxLength = 1000
		reason := words.Short(words.Printable(err.Error()), maxLength)
		return nil, nil, &harness.UsageError{Reason: reason + "; correct that file, or run init in an empty directory"}
	}
	system := projectFile{
		path: path, text: []byte(drafted.Text), next: "drafted from " + words.Printable(lists.And(drafted.Sources)),
	}
	if drafted.Text == "" {
		system.text = []byte(schemaLine + "\n" + example)
		system.next = fmt.Sprintf("replace each FILL-IN(…), and try it on a running node with %s init %s --node HOST:PORT",
			self.Command(), words.Shell(path))
	}
	created := []projectFile{system}
	for _, name := range slices.Sorted(maps.Keys(drafted.Templates)) {
		created = append(created, projectFile{path: filepath.Join(dir, name), text: []byte(drafted.Templates[name])})
	}
	if model := filepath.Join(dir, modelFile); !files.Exists(model) && !trying {
		text, _ := templates.ReadFile("templates/model.star.tmpl") // It is embedded.
		next := "if your system is no key-value store, describe its promises here (docs/models.md)"
		created = append(created, projectFile{path: model, text: text, next: next})
	}
	if schema := filepath.Join(dir, schemaFile); !files.Exists(schema) {
		created = append(created, projectFile{path: schema, text: schemaOf("system")})
	}
	return created, drafted, nil
}

// loadForTrial reads a system file whose requests go to a node that the user has named. That starts nothing, and shows
// whether the invented values of the general example are right, so these need not be replaced first.
func loadForTrial(path string) (*command.Spec, error) {
	text, err := yamlfile.Read(path)
	if err != nil {
		return nil, err
	}
	return command.Parse(path, []byte(mistakes.WithExamples(string(text))), filepath.Dir(path))
}

// describeDraft prints what was left out of a draft, its gaps, and the next command.
func describeDraft(out io.Writer, path string, drafted *draft.Draft) {
	if len(drafted.Notes) > 0 {
		fmt.Fprintf(out, "\n%s\n", strings.Join(drafted.Notes, "\n"))
	}
	if len(drafted.Assumptions) > 0 {
		fmt.Fprintf(out, "\nThe draft assumes that\n  %s\n",
			lists.Join(drafted.Assumptions, "\n  ", func(a draft.Assumption) string { return a.Text }))
	}
	if len(drafted.Gaps) > 0 {
		fmt.Fprintf(out, "\nFill in %s, marked with FILL-IN(…):\n  %s\n", words.Plural(len(drafted.Gaps), "gap"),
			strings.Join(drafted.Gaps, "\n  "))
	}
	if drafted.Text != "" {
		fmt.Fprintf(out, "\nCheck the guesses, and then run: %s conform --system %s --nodes %d\n",
			self.Command(), words.Shell(path), drafted.Nodes)
	}
}

// leadToLab names checker lab if the working directory has the Raft of a course. It reports whether that makes a draft
// pointless, because neither a compose file nor a proto file describes a server.
func leadToLab(out io.Writer) (isOnlyLab bool) {
	dir := lab.Find(".")
	if !lab.IsInCourse(dir) {
		return false
	}
	fmt.Fprintf(out, "%s has the Raft of a lab of MIT's course 6.5840. Test it without a system file:\n\n  %s lab\n\n",
		words.Printable(dir), self.Command())
	drafted, err := draft.New(draft.Options{Path: defaultSystemFile})
	isGoMod := func(source string) bool { return filepath.Base(source) == "go.mod" }
	if err != nil || !lists.All(drafted.Sources, isGoMod) {
		return false
	}
	fmt.Fprintf(out, "No file was created. If you have also written a server, run: %s init %s\n", self.Command(),
		defaultSystemFile)
	return true
}
