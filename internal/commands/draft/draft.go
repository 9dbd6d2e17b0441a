// Package draft writes the first version of a system file from what a repository already says about its server: in a
// compose file, in proto files and in go.mod.
//
// A value is written only if the repository allows one reading of it. Otherwise it becomes a gap that lists the
// candidates, and no run accepts a file with a gap. A guess that checker conform would refute needs no gap. The draft
// has only what a first verdict needs, and its notes go to the terminal. The package only reads files. It starts
// nothing, and it does not read the environment.
package draft

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// Options say what to draft.
type Options struct {
	// Path is the system file that the caller will write.
	Path string
	// Compose is the compose file to use. If it is empty, the most likely one is chosen.
	Compose string
	// Header is the first line of the file.
	Header string
	// Model is the name of a model that the caller writes beside the file. It may be empty.
	Model string
	// Client describes a client program that replaces the requests. It may be nil.
	Client *Client
}

// Client is a client program.
type Client struct {
	// Keys is the YAML that describes the program, and Install is the command that builds it, if it needs one.
	Keys    string
	Install []string
}

// Draft is a system file that may have gaps.
type Draft struct {
	Text string
	// Templates has the texts of configuration files that belong beside it, by their names.
	Templates map[string]string
	// Sources are the files from which it was made.
	Sources []string
	// Gaps describes each place that the user must fill in.
	Gaps []string
	// Notes are sentences about what was assumed or left out.
	Notes []string
	// Assumptions has the guesses that checker conform tests, by their subjects.
	Assumptions []Assumption
	// Nodes is a number of nodes for which the file is right.
	Nodes int
}

// Assumption is a guess on which a draft rests.
type Assumption struct{ Subject, Text string }

// writer holds a draft while it is written.
type writer struct {
	Draft
	document
	repo *repository
	// path is the absolute path of the system file, and name is the name of the system.
	path, name string
	client     Client
	// hasServer is true if the repository has the code of a server. That code may ignore any setting or declaration, so
	// these no longer settle what a node does.
	hasServer bool
	// questions has the lines that ask for confirmation, which end the file.
	questions document
}

// New returns the draft for the repository around the file. Its text is empty if the repository describes no server.
func New(options Options) (*Draft, error) {
	path, err := filepath.Abs(options.Path)
	if err != nil {
		return nil, err
	}
	repo, err := scan(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	w := &writer{
		Templates: make(map[string]string), Nodes: 3, repo: repo, path: path,
		name: plainName(filepath.Base(repo.root)), client: *cmp.Or(options.Client, new(Client)),
	}
	if repo.isPartial {
		w.note("Only the first %d files and directories were searched.", maxEntries)
	}
	cluster, err := w.findCluster(options.Compose)
	if err != nil {
		return nil, err
	}
	w.hasServer = cluster != nil && cluster.dockerfile.Exists || repo.hasServer()
	api, err := w.findAPI()
	if err != nil {
		return nil, err
	}
	program := w.findProgram(cluster)
	if len(w.Sources) == 0 {
		return &w.Draft, nil
	}
	w.line("name: %s", scalar(w.name))
	if cluster != nil {
		w.writeCluster(cluster, program, api)
	} else {
		w.writeProcess(program)
	}
	w.writeClient(api)
	if options.Model != "" {
		w.line("# model: %s", scalar(options.Model))
	}
	return w.finish(options.Header)
}

var secretVariable = lazy.Compile(`secret\(env:(\w+)\)`)

// noteSecrets names the variables that a text needs.
func (w *writer) noteSecrets(text string) {
	for _, found := range secretVariable.FindAllStringSubmatch(text, -1) {
		w.note("%s looks like a secret, so the draft only refers to it. Export it before a run.", found[1])
	}
}

// finish puts the introduction before the keys, and lists the gaps.
func (w *writer) finish(header string) (*Draft, error) {
	w.noteSecrets(w.String())
	var intro document
	intro.line("%s", header)
	intro.line("# Replace each gap, and run checker conform, which says what to add next. docs/keys.md explains all keys.")
	w.Text = intro.String() + shortened(w.String(), maxLines-2-strings.Count(w.questions.String(), "\n")) +
		w.questions.String()
	var root yaml.Node
	if err := yaml.Unmarshal([]byte(w.Text), &root); err != nil {
		return nil, fmt.Errorf("the draft is not valid YAML, which is a bug in the checker: %w", err)
	}
	w.Gaps = mistakes.OpenGaps(&root)
	return &w.Draft, nil
}

// ask adds a gap that asks whether a guess holds, unless an earlier one has the same subject. It is for a guess with
// which a run would test something else than the user means, and would not notice that.
func (w *writer) ask(subject, format string, args ...any) {
	key := "confirm-" + plainName(subject) + ":"
	if !strings.Contains(w.questions.String(), key) {
		w.questions.line("%s %s", key, gap("remove this line if "+fmt.Sprintf(format, args...)))
	}
}

// assume records any other guess, unless an earlier one has the same subject.
func (w *writer) assume(subject, format string, args ...any) {
	const maxLength = 300
	subject = plainName(subject)
	if !slices.ContainsFunc(w.Assumptions, func(a Assumption) bool { return a.Subject == subject }) {
		w.Assumptions = append(w.Assumptions, Assumption{subject, words.SafeLine(fmt.Sprintf(format, args...), maxLength)})
	}
}

func (w *writer) note(format string, args ...any) {
	const maxLength = 600
	w.Notes = lists.AppendNew(w.Notes, words.SafeLine(fmt.Sprintf(format, args...), maxLength))
}

func (w *writer) noteUnread(path string, err error) {
	w.note("%s is left out, because it cannot be read: %v", w.relative(path), err)
}

// relative returns a path as the system file must spell it.
func (w *writer) relative(path string) string {
	name, err := filepath.Rel(filepath.Dir(w.path), path)
	if err != nil {
		return path
	}
	return filepath.ToSlash(name)
}

// few joins the first names of a list for a sentence, and counts the others.
func few(names []string) string { return lists.AndAtMost(names, maxNamed) }

var nonAlphanumeric = lazy.Compile(`[^a-z0-9]+`)

// plainName makes a text fit as the name of a system, an image or a request.
func plainName(text string) string {
	const maxLength = 50
	name := nonAlphanumeric.ReplaceAllString(strings.ToLower(text), "-")
	return cmp.Or(strings.Trim(name[:min(len(name), maxLength)], "-"), "mystore")
}

// writeInstall writes the command that builds the nodes and the client program. The former may be empty.
func (w *writer) writeInstall(argv []string) {
	switch {
	case len(argv) == 0:
		argv = w.client.Install
	case len(w.client.Install) > 0:
		// The command of the nodes stays a list of arguments, so that the shell does not interpret it.
		argv = append([]string{"sh", "-c", lists.Join(w.client.Install, " ", words.Shell) + ` && "$@"`, "sh"}, argv...)
	}
	if len(argv) > 0 {
		w.line("install: %s", flowList(argv))
	}
}
