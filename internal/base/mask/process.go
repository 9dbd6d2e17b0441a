package mask

import (
	"net/url"
	"os"
	"slices"
	"strings"
	"sync"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// Text masks any text.
func Text(text string) string { return new(Mask).Text(text) }

// Lines makes text of a run safe to print on a terminal. It keeps the line ends, and masks obvious secrets.
func Lines(text string) string { return words.Printable(Text(words.Uncoloured(text))) }

// Record returns a copy of a result in which every text is masked. See [secrets.RewriteTexts].
func Record[T any](result T) T { return secrets.RewriteTexts(result, Text) }

// Words masks the arguments of a command line, or variables of the form NAME=value. Unlike [Text], it knows where a
// value with spaces or quotes ends.
func Words(words []string) []string { return replaceInWords(lists.Map(words, secrets.Hide), redact) }

// ReferInWords is like [Words], but replaces the obvious secrets by references, so that the words can still be used.
func ReferInWords(words []string) []string {
	return Words(ReplaceSecrets(words, secrets.Adopt))
}

// ReplaceSecrets replaces each obvious secret in the arguments of a command line, or in variables of the form
// NAME=value. The function gets the value, and the name of an environment variable that could stand for it.
func ReplaceSecrets(words []string, replace func(variable, value string) string) []string {
	return replaceInWords(words, func(name, value string) string { return replace(variableFor(name), value) })
}

func replaceInWords(words []string, replace replacer) []string {
	list := &yaml.Node{Kind: yaml.SequenceNode}
	for _, word := range words {
		list.Content = append(list.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: word})
	}
	replaceInNode(list, replace)
	return lists.Map(list.Content, func(word *yaml.Node) string { return word.Value })
}

// NotifyVariable has the URL of a webhook, which is a secret as a whole.
const NotifyVariable = "CAPSIZE_NOTIFY"

// Inheritable returns the environment of this process for a node: without Capsize's own variables, without those to
// which a reference refers, and without those that have an obvious secret.
func Inheritable() []string {
	referred := secrets.Variables()
	return slices.DeleteFunc(os.Environ(), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return isOwn(name) || slices.Contains(referred, name) || len(secretsOf(entry)) > 0
	})
}

func isOwn(variable string) bool {
	return strings.HasPrefix(strings.TrimPrefix(variable, "_"), "CAPSIZE_")
}

// LearnEnvironment hides the obvious secrets of this process's environment from now on. No node inherits them, but
// an install command, a client program and a check do, and what these print is saved too.
func LearnEnvironment() {
	for _, entry := range os.Environ() {
		name, value, _ := strings.Cut(entry, "=")
		if name == NotifyVariable {
			LearnWebhook(value)
		}
		if isOwn(name) {
			continue
		}
		for _, s := range secretsOf(entry) {
			// A word after "token:" in a variable such as CI_COMMIT_MESSAGE would be missed in every text.
			if s.Value == value && len(value) >= secrets.MinDistinctBytes {
				secrets.AddUnnamed(name, value)
			} else if !secrets.IsOrdinary(s.Value) {
				secrets.AddUnnamed(s.Name, s.Value)
			}
		}
	}
}

// LearnWebhook hides the URL of a webhook from now on, and also its path alone, which has the secret.
func LearnWebhook(address string) {
	const shortestPath = 16 // A path such as /hooks is no secret.
	parsed, err := url.Parse(strings.TrimSpace(address))
	if err != nil || parsed.Host == "" {
		return
	}
	if path := parsed.RequestURI(); len(path) >= shortestPath {
		secrets.AddUnnamed("WEBHOOK_PATH", path)
	}
	if len(parsed.RequestURI()) > 1 || parsed.User != nil {
		secrets.AddUnnamed("WEBHOOK_URL", parsed.String())
	}
}

// secretsByEntry has the results of [secretsOf], because a search needs them for each of its tests.
var secretsByEntry sync.Map

// secretsOf returns the obvious secrets in an entry of the environment.
func secretsOf(entry string) (found []secrets.Secret) {
	if known, isKnown := secretsByEntry.Load(entry); isKnown {
		return known.([]secrets.Secret)
	}
	replaceInWords([]string{entry}, func(name, value string) string {
		found = append(found, secrets.Secret{Name: variableFor(name), Value: value})
		return secrets.Redacted
	})
	secretsByEntry.Store(entry, found)
	return found
}
