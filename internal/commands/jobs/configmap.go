package jobs

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/compression"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/usertext"
)

// maxConfigBytes is the size of all files in a ConfigMap, which has at most 1 MiB.
const maxConfigBytes = 700 << 10

// fitConfigMap decides which files a ConfigMap gets, and leaves the others to the image. It refuses a task or a file
// with a secret, because a manifest is meant to be committed, and its reviewer cannot read the compressed files.
func (j *Job) fitConfigMap() error {
	if names := mask.InConfig(j.Task.settings()); len(names) > 0 {
		return secretInManifest("a flag or a variable", names)
	}
	left := maxConfigBytes
	others := lists.Filter(slices.Sorted(maps.Keys(j.files)), func(path string) bool {
		return !slices.Contains(j.Task.Documents, path)
	})
	for _, path := range slices.Concat(j.Task.Documents, others) {
		data, err := os.ReadFile(path)
		if err != nil {
			return fmt.Errorf("read a file for the ConfigMap: %w", err)
		}
		if len(data) > left && !slices.Contains(j.Task.Documents, path) {
			j.Task.InImage = append(j.Task.InImage, path)
			continue
		}
		text := readable(data)
		if !isProgram(path, data) {
			if names := mask.InConfig(text); len(names) > 0 {
				return secretInManifest(path, names)
			}
		} else if names := mask.InProgram(text); len(names) > 0 {
			// A refusal would leave no way out, because in a program "token = next()" only looks like a secret.
			fmt.Fprintf(j.Out, "note: the ConfigMap lacks %s, which may have a secret (%s)\n", path, strings.Join(names, ", "))
			j.Task.InImage = append(j.Task.InImage, path)
			continue
		}
		left -= len(data)
	}
	return nil
}

func secretInManifest(where string, names []string) error {
	return &harness.UsageError{Reason: fmt.Sprintf("a manifest must not contain secrets, but %s has one (%s): refer to "+
		"it as secret(env:NAME) or secret(file:PATH) in the system file or the flag (docs/system-file.md)",
		where, strings.Join(names, ", "))}
}

// settings returns the flags and the variables of a task as a list in YAML.
func (t *Task) settings() string {
	var values []string
	for _, text := range slices.Concat(t.Args, slices.Collect(maps.Values(t.Env))) {
		_, value, _ := strings.Cut(text, "=") // each can be a list of NAME=VALUE
		values = slices.Concat(values, strings.Split(text, ","), strings.Split(value, ","))
	}
	text, _ := yaml.Marshal(values) // only strings
	return string(text)
}

// programSuffixes are those of programs that need not begin with "#!".
var programSuffixes = []string{
	".sh", ".bash", ".py", ".rb", ".pl", ".js", ".mjs", ".ts", ".lua", ".clj", ".exs", ".java",
}

func isProgram(path string, data []byte) bool {
	return bytes.HasPrefix(data, []byte("#!")) || bytes.HasPrefix(data, []byte("\x7fELF")) ||
		slices.Contains(programSuffixes, strings.ToLower(filepath.Ext(path)))
}

// readable returns the text of a file in which secrets can be found, also if it is in UTF-16 or compressed.
func readable(data []byte) string {
	if format := compression.Of(data); format != compression.None {
		if content, err := format.NewReader(bytes.NewReader(data)); err == nil {
			defer func() { _ = content.Close() }()                                  // only read
			data, _ = io.ReadAll(io.LimitReader(content, int64(inputLimits.bytes))) // what is damaged helps nobody
		}
	}
	text, err := usertext.Decode(data)
	if err != nil { // Damaged UTF-16 can still have a secret, whose name is in ASCII.
		return strings.ToValidUTF8(strings.ReplaceAll(string(data), "\x00", ""), "")
	}
	return strings.ReplaceAll(string(text), "\x00", "\n")
}
