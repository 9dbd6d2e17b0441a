package jobs

import (
	"bytes"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/deploy/build"
)

// processorsVariable replaces GOMAXPROCS below a worker. Its checkers must keep to its share of the machine, but a node
// in Go would hide its races if it ran on one processor.
const processorsVariable = "_CAPSIZE_PROCESSORS"

// InheritProcessors limits a checker that a worker has started to the processors of that worker.
func InheritProcessors() {
	if count, err := strconv.Atoi(os.Getenv(processorsVariable)); err == nil {
		runtime.GOMAXPROCS(count)
	}
}

// enter unpacks the files of a task into the mirror, and gives this process its working directory and its environment.
func (t *Task) enter(root string) error {
	mirror := filepath.Join(root, mirrorDir)
	if err := t.unpackFiles(filepath.Join(root, controlDir), mirror); err != nil {
		return err
	}
	translate := func(value string) string {
		if slices.Contains(t.Absolute, value) {
			return filepath.Join(mirror, value)
		}
		return value
	}
	for _, path := range t.Documents {
		if err := rewriteYAML(filepath.Join(mirror, path), translate); err != nil {
			return err
		}
	}
	for i, arg := range t.Args {
		if flag, value, _ := strings.Cut(arg, "="); strings.HasPrefix(arg, "--") && value != "" {
			t.Args[i] = flag + "=" + translate(value)
		} else {
			t.Args[i] = translate(arg)
		}
	}
	for name, value := range t.environment(root, translate) {
		if err := os.Setenv(name, value); err != nil {
			return fmt.Errorf("set the variable %s: %w", name, err)
		}
	}
	if err := os.Unsetenv("GOMAXPROCS"); err != nil {
		return fmt.Errorf("unset GOMAXPROCS: %w", err)
	}
	dir := filepath.Join(mirror, t.Dir)
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return fmt.Errorf("create the working directory: %w", err)
	}
	return os.Chdir(dir)
}

// unpackFiles fills the mirror with the files of the archive, and with links to those of the image.
func (t *Task) unpackFiles(control, mirror string) error {
	archive, err := os.ReadFile(filepath.Join(control, filesFile))
	if err != nil {
		return fmt.Errorf("read the files of the task: %w", err)
	}
	if t.Attached { // these files take memory, and have the secrets
		for _, name := range []string{filesFile, taskFile} {
			if err := os.Remove(filepath.Join(control, name)); err != nil {
				return err
			}
		}
	}
	if err := unpack(bytes.NewReader(archive), mirror, inputLimits); err != nil {
		return err
	}
	for _, path := range t.InImage {
		if err := linkToImage(filepath.Join(mirror, path), imageDir+path); err != nil {
			return fmt.Errorf("find the image's copy of %s: %w", path, err)
		}
	}
	return nil
}

func linkToImage(link, target string) error {
	if _, err := os.Stat(target); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(link), 0o755); err != nil {
		return err
	}
	return os.Symlink(target, link)
}

// environment returns the variables that a worker sets.
func (t *Task) environment(root string, translate func(string) string) map[string]string {
	mirror := filepath.Join(root, mirrorDir)
	env := map[string]string{"HOME": root, "PATH": os.Getenv("PATH"), build.InstalledVariable: "true"}
	env[processorsVariable] = strconv.Itoa(runtime.GOMAXPROCS(0))
	for _, dir := range slices.Compact(t.Path) {
		env["PATH"] = filepath.Join(mirror, dir) + ":" + env["PATH"]
	}
	if t.Kubectl != "" {
		env["PATH"] += ":" + filepath.Join(mirror, filepath.Dir(t.Kubectl))
	}
	for name, value := range t.Env {
		env[name] = translate(value)
	}
	maps.Copy(env, t.Secrets)
	return env
}

// rewriteYAML replaces values in a file, except for the paths of HTTP requests.
func rewriteYAML(path string, replace func(string) string) error {
	text, err := yamlfile.Read(path)
	if err != nil {
		return fmt.Errorf("translate paths: %w", err)
	}
	var document yaml.Node
	if err := yaml.Unmarshal(text, &document); err != nil {
		return fmt.Errorf("translate the paths in %s: %w", path, err)
	}
	if changed := replaceBelow(&document, replace); !changed {
		return nil
	}
	text, err = yaml.Marshal(&document)
	if err != nil {
		return fmt.Errorf("translate the paths in %s: %w", path, err)
	}
	return files.WriteFile(path, text)
}

func replaceBelow(parent *yaml.Node, replace func(string) string) (changed bool) {
	for i, node := range parent.Content {
		if replaceBelow(node, replace) {
			changed = true
		}
		isRequest := parent.Kind == yaml.MappingNode && i%2 == 1 && parent.Content[i-1].Value == "path"
		if value := replace(node.Value); !isRequest && value != node.Value {
			node.SetString(value)
			changed = true
		}
	}
	return changed
}
