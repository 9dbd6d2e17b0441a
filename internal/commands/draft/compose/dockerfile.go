package compose

import (
	"cmp"
	"encoding/json"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// Dockerfile has the hints that a Dockerfile gives about its image. They lack what its base image declares.
type Dockerfile struct {
	Exposed    []int
	Volumes    []string
	WorkingDir string
	// CopiesContext is true if the image has the whole build context.
	CopiesContext       bool
	Exists              bool
	entrypoint, command []string
	// GoBuilds has the words of the instructions that compile Go, in any stage.
	GoBuilds []string
	// variables has the values of ENV and ARG.
	variables map[string]string
	// HasUnknownDir is true if the working directory depends on a variable of the base image.
	HasUnknownDir bool
}

var (
	continuation = lazy.Compile(`\\[ \t]*\r?\n`)
	argument     = lazy.Compile(`[^\s\[\]",]+`)
	goImage      = lazy.Compile(`(^|/)golang(:|@|$)`)
	goBuild      = lazy.Compile(`\bgo (build|install)\b`)
)

// ParseDockerfile returns the hints for the stage named target, or else for the last one. It ignores what it does not
// understand.
func ParseDockerfile(text, target string) Dockerfile {
	var d Dockerfile
	stages := make(map[string]Dockerfile)
	stage := ""
	for line := range strings.Lines(continuation.ReplaceAllString(text, " ")) {
		words := argument.FindAllString(line, -1)
		if len(words) < 2 {
			continue
		}
		switch args := words[1:]; strings.ToUpper(words[0]) {
		case "FROM":
			if target != "" && stage == target {
				return d
			}
			stages[stage] = d
			base := stages[args[0]]
			base.GoBuilds = d.GoBuilds
			d = base
			d.Exists = true
			d.variables = variablesOf(args, base.variables)
			stage = args[len(args)-1]
		case "EXPOSE":
			for _, port := range args {
				if number, err := strconv.Atoi(strings.TrimSuffix(port, "/tcp")); err == nil {
					d.Exposed = append(d.Exposed, number)
				}
			}
		case "COPY", "ADD":
			d.CopiesContext = d.CopiesContext || path.Clean(args[0]) == "."
		case "VOLUME":
			d.Volumes = append(d.Volumes, args...)
		case "ENV", "ARG":
			d.define(args)
		case "WORKDIR":
			d.changeDirectory(d.expand(args[0]))
		case "ENTRYPOINT":
			d.entrypoint = wordsOf(line)
		case "CMD":
			d.command = wordsOf(line)
		case "RUN":
			if goBuild.MatchString(line) {
				d.GoBuilds = append(d.GoBuilds, args...)
			}
		}
	}
	return d
}

// variablesOf returns the variables with which a stage begins, given the words of its FROM.
func variablesOf(from []string, inherited map[string]string) map[string]string {
	all := make(map[string]string)
	if slices.ContainsFunc(from, goImage.MatchString) {
		all["GOPATH"] = "/go"
	}
	maps.Copy(all, inherited)
	return all
}

// define reads the words of ENV or ARG.
func (d *Dockerfile) define(words []string) {
	if len(words) == 2 && !strings.Contains(words[0], "=") || len(words) == 2 && strings.HasSuffix(words[0], "=") {
		words = []string{strings.TrimSuffix(words[0], "=") + "=" + words[1]}
	}
	for _, word := range words {
		if name, value, _ := strings.Cut(word, "="); value != "" && d.variables != nil {
			d.variables[name] = d.expand(value)
		}
	}
}

// expand replaces the variables whose values are known.
func (d *Dockerfile) expand(text string) string {
	return os.Expand(text, func(name string) string { return cmp.Or(d.variables[name], "$"+name) })
}

// changeDirectory leaves the directory empty if it depends on a variable of the base image.
func (d *Dockerfile) changeDirectory(dir string) {
	d.HasUnknownDir = strings.Contains(dir, "$") || d.HasUnknownDir && !path.IsAbs(dir)
	d.WorkingDir = Absolute(d.WorkingDir, dir)
	if d.HasUnknownDir {
		d.WorkingDir = ""
	}
}

// wordsOf returns the command line of an instruction, which is a list in JSON or a text for the shell.
func wordsOf(instruction string) (words []string) {
	text := strings.TrimSpace(strings.TrimSpace(instruction)[len(argument.FindString(instruction)):])
	if json.Unmarshal([]byte(text), &words) != nil {
		return []string{"/bin/sh", "-c", text}
	}
	return words
}

// CommandLine returns the command line with which a service runs this image.
func (d Dockerfile) CommandLine(s Service) []string {
	switch {
	case len(s.Entrypoint) > 0:
		return slices.Concat(s.Entrypoint, s.Command)
	case len(s.Command) > 0:
		return slices.Concat(d.entrypoint, s.Command)
	}
	return slices.Concat(d.entrypoint, d.command)
}

// Absolute resolves a path in a container with the working directory dir.
func Absolute(dir, name string) string {
	if path.IsAbs(name) {
		return path.Clean(name)
	}
	return path.Join("/", dir, name)
}
