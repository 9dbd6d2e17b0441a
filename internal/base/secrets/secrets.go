// Package secrets lets a plan or a system file name a secret instead of containing it. The reference secret(env:NAME)
// stands for an environment variable of the checker, and secret(file:PATH) for the content of a file.
//
// Plans and system files keep their references, so they can be saved and repeated. [Resolve] reads the values before a
// run, [Expand] inserts them into what is sent to a node, and [Hide] removes them from what comes back. [Adopt] makes a
// reference for a secret that was given in clear text. The values belong to the process, like the environment and the
// files that they come from, so that every writer can hide them. All functions may be called concurrently.
package secrets

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/usertext"
)

// maxFileBytes is the size of the largest file with a secret. Linux passes no longer argument or variable than 128 KiB.
const maxFileBytes = 64 << 10

// reference matches a reference. Its groups are the source and the name.
var reference = lazy.Compile(`secret\((\w+):([^()\n]*)\)`)

var resolved = struct {
	sync.RWMutex
	values  map[string]string // by reference
	files   map[string]string // by absolute path; a pipe can be read only once
	kept    keptValues
	unnamed []Secret
	hidden  Values // of values, kept and unnamed
}{values: make(map[string]string), files: make(map[string]string)}

// Resolve reads the secrets that the strings in data name. A relative path begins at dir. The error names each
// reference without a value.
func Resolve(dir string, data any) error {
	var missing []string
	resolved.Lock()
	defer resolved.Unlock()
	Rewrite(data, func(text string) string {
		for _, found := range reference.FindAllStringSubmatch(text, -1) {
			value, readErr := read(dir, found[1], found[2])
			if readErr == nil {
				resolved.values[found[0]] = value
				resolved.hidden.Add(value)
			} else {
				missing = append(missing, fmt.Sprintf("%s: %v", found[0], readErr))
			}
		}
		return text
	})
	if len(missing) == 0 {
		return nil
	}
	slices.Sort(missing)
	return errors.New(strings.Join(slices.Compact(missing), "; "))
}

// Add hides a value that the process has made itself, such as a private key. No reference stands for it. A name has
// one value.
func Add(name, value string) {
	resolved.Lock()
	defer resolved.Unlock()
	if resolved.values[name] != value {
		resolved.values[name] = value
		resolved.hidden.Add(value)
	}
}

func read(dir, source, name string) (value string, err error) {
	switch source {
	case "env":
		if value = Getenv(name); value == "" {
			return "", fmt.Errorf("the environment variable %s is not set, or empty", name)
		}
		return value, nil
	case "file":
		if value = os.Getenv(variableOf(source, name)); value != "" {
			return value, nil
		}
		path := absolute(dir, name)
		if resolved.files[path] == "" {
			if value, err = readFile(path); err != nil {
				return "", err
			}
			resolved.files[path] = value
		}
		return resolved.files[path], nil
	}
	return "", errors.New("want secret(env:NAME) or secret(file:PATH)")
}

// variableOf returns the environment variable that has a secret on a machine that lacks its file.
func variableOf(source, name string) string {
	if source == "env" {
		return name
	}
	return filePrefix + unusual.ReplaceAllString(filepath.Base(name), "_")
}

const filePrefix = "_CAPSIZE_SECRET_"

var unusual = lazy.Compile(`\W`)

// Export resolves the secrets that data names, and adds the variables from which [Resolve] reads them on another
// machine. After an error, the variables of missing secrets are empty.
func Export(variables map[string]string, dir string, data any) error {
	err := Resolve(dir, data)
	resolved.RLock()
	defer resolved.RUnlock()
	Rewrite(data, func(text string) string {
		for _, found := range reference.FindAllStringSubmatch(text, -1) {
			name := variableOf(found[1], found[2])
			value := resolved.values[found[0]]
			if other, taken := variables[name]; taken && other != value {
				err = fmt.Errorf("%s: another secret has a file of the same name: rename one of them", found[0])
			}
			variables[name] = value
		}
		return text
	})
	return err
}

// readFile returns the text of a file without the last line end, which editors add.
func readFile(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer func() { _ = file.Close() }() // only read
	data, err := io.ReadAll(io.LimitReader(file, maxFileBytes+1))
	if err != nil {
		return "", err
	}
	text, err := usertext.Decode(data)
	value := strings.TrimRight(string(text), "\r\n")
	switch {
	case len(data) > maxFileBytes:
		return "", fmt.Errorf("%s is larger than %d KiB", path, maxFileBytes>>10)
	case err != nil:
		return "", fmt.Errorf("%s: %w", path, err)
	case value == "":
		return "", fmt.Errorf("%s is empty", path)
	case strings.Contains(value, "\x00"):
		return "", fmt.Errorf("%s: %w", path, usertext.Check(text))
	}
	return value, nil
}

func absolute(dir, path string) string {
	if !filepath.IsAbs(path) {
		path = filepath.Join(dir, path)
	}
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}

// WithAbsolutePaths returns a text whose references to files are valid in every working directory.
func WithAbsolutePaths(text string) string {
	return reference.ReplaceAllStringFunc(text, func(found string) string {
		parts := reference.FindStringSubmatch(found)
		whole := "secret(file:" + absolute("", parts[2]) + ")"
		if parts[1] == "file" && reference.FindString(whole) == whole {
			return whole
		}
		return found
	})
}

// Expand replaces the references that were resolved by their values. It reads nothing, so a reference in the answer of
// a system cannot make it read a file.
func Expand(text string) string {
	if !strings.Contains(text, "secret(") {
		return text
	}
	resolved.RLock()
	defer resolved.RUnlock()
	return reference.ReplaceAllStringFunc(text, func(found string) string {
		if value, known := resolved.values[found]; known {
			return value
		}
		return found
	})
}

// Hide replaces the values of all secrets by [Redacted], as [Values.Hide] does.
func Hide(text string) string {
	resolved.RLock()
	defer resolved.RUnlock()
	return resolved.hidden.Hide(text)
}

// InUse reports whether a secret was resolved or kept, or is expected.
func InUse() bool {
	resolved.RLock()
	defer resolved.RUnlock()
	return len(resolved.values) > 0 || resolved.kept.areExpected
}

// HidesAny reports whether [Hide] can change a text.
func HidesAny() bool {
	resolved.RLock()
	defer resolved.RUnlock()
	return !resolved.hidden.isEmpty()
}

// All returns the values of all resolved secrets, sorted, for an agent that keeps them out of a log. It omits those of
// [AddKept], which concern only the nodes of one run.
func All() []string {
	resolved.RLock()
	defer resolved.RUnlock()
	return slices.Sorted(maps.Values(resolved.values))
}

// Variables returns the names of the environment variables from which the secrets so far may have been read.
func Variables() (names []string) {
	resolved.RLock()
	defer resolved.RUnlock()
	for text := range resolved.values {
		if found := reference.FindStringSubmatch(text); found != nil {
			names = append(names, variableOf(found[1], found[2]))
		}
	}
	return names
}

// Files returns the secrets that were read from files, by path, for a child process that cannot read these files.
func Files() map[string]string {
	resolved.RLock()
	defer resolved.RUnlock()
	return maps.Clone(resolved.files)
}

// UseFiles makes [Resolve] use what [Files] returned in the parent process.
func UseFiles(files map[string]string) {
	resolved.Lock()
	defer resolved.Unlock()
	maps.Copy(resolved.files, files)
}
