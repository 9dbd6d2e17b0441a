package mask

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/secrets"
)

// No run saves the files that its nodes get, but many programs log their configuration when they start.

var (
	settingsFile = lazy.Compile(`^(|\.(conf|config|cfg|cnf|env|hcl|ini|json|properties|toml|xml|ya?ml))$`)
	privateKey   = lazy.Compile(`PRIVATE KEY-----([\s\w+/=]+)-----END`)
	// constant matches what a program assigns if that is a value, and no expression.
	constant = lazy.Compile(`^[^.()\[\]]*\d[^.()\[\]]*$`)
)

// LearnFile hides the obvious secrets in the text of a file from now on, and returns a description of each.
func LearnFile(path, text string) (found []string) {
	learn := func(name, value string) string {
		if len(value) >= secrets.MinDistinctBytes {
			secrets.Add(path+": "+value, value)
			found = append(found, name+" in "+filepath.Base(path))
		}
		return secrets.Redacted
	}
	for _, key := range privateKey.FindAllStringSubmatch(text, -1) {
		// A log or an excerpt may have any of the lines alone.
		for line := range strings.FieldsSeq(key[1]) {
			learn("a private key", line)
		}
	}
	found = slices.Compact(found)
	if settingsFile.MatchString(filepath.Ext(path)) && !strings.HasPrefix(text, "#!") {
		replaceInFile(text, learn)
		return found
	}
	replaceInText(text, false, func(name, value string) string {
		if constant.MatchString(value) && !isSetting(value) {
			learn(name, value)
		}
		return value
	})
	return found
}

// LearnFields hides the fields of each file to which a reference refers, because a program that parses such a file may
// log one of them alone. It leaves the settings, such as the address of a server.
func LearnFields() {
	files := secrets.Files()
	for _, path := range slices.Sorted(maps.Keys(files)) {
		text := files[path]
		if !strings.ContainsAny(text, ":=") || strings.Contains(text, "-----BEGIN") {
			continue
		}
		learn := func(value string) string {
			if len(value) >= secrets.MinDistinctBytes {
				secrets.Add(path+": "+value, value)
			}
			return secrets.Redacted
		}
		replaceUnusual(replaceInFile(text, func(_, value string) string { return learn(value) }), learn)
	}
}
