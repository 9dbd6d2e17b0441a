package mask

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/secrets"
)

// Refer replaces the secrets in a plan or a system file by references, whose values [secrets.Adopt] keeps for this
// process and its children. The text must have no aliases, and is returned as it is if it has no secret.
//
// An obvious secret is replaced beside its name. Its value, and that of any other known secret, is also replaced where
// it stands without a name. But if the file has that value where no reference can stand, as in the name of the system,
// it is a common word that happens to be a password too, and the other places most likely mean that word. It is an
// error if a secret that is no such word stands in a pattern that can have no reference.
func Refer(text []byte) ([]byte, error) {
	var document yaml.Node
	if err := yaml.Unmarshal(text, &document); err != nil {
		return nil, fmt.Errorf("look for secrets: %w", err)
	}
	var f file
	f.collect(&document, "")
	for _, p := range f.places {
		f.set(p, p.withNamedSecrets())
	}
	for _, s := range secrets.Named() {
		f.referByValue(s)
	}
	for _, p := range f.patterns {
		f.set(p, secrets.ReferInPattern(p.text()))
	}
	for _, p := range f.rawPatterns {
		if err := CheckPattern(p.parent.Content[p.child-1].Value, p.text()); err != nil {
			return nil, err
		}
	}
	for _, p := range f.notes {
		f.set(p, Text(p.text()))
	}
	if !f.hasChanged {
		return text, nil
	}
	return yaml.Marshal(&document)
}

// LearnTemplate adopts the obvious secrets in the template of a file, so they are hidden from now on, and [Refer]
// replaces their copies. The template itself needs no references, because no run saves it.
func LearnTemplate(template string) {
	replaceInTemplate(template, func(text string) string { return replaceInFile(text, adopt) }, adoptInText)
}

// CheckPattern rejects a pattern that spells out a secret, although its key cannot have a reference.
func CheckPattern(key, pattern string) error {
	if referring := secrets.ReferInPattern(pattern); referring != pattern {
		return fmt.Errorf(`%s: %q would save a secret, and a reference has no effect there: write a pattern such as \S+ `+
			"in its place", key, referring)
	}
	return nil
}

// The keys of a plan and of a system file, by what their values are.
var (
	commandKeys  = []string{"install", "start", "command", "program"}
	templateKeys = append([]string{"args", "env", "path", "body", "headers"}, commandKeys...)
	wordKeys     = []string{"build-flags", "node-env", "node-args", "settings"}
	// The user chooses the keys of these mappings, so they say nothing about their values.
	openMappings = []string{"headers", "vary", "keep", "parts", "aliases", "packages"}
	// These patterns are applied as their [secrets.HiddenPattern], and so is match under known.
	patternKeys = []string{"log-pattern", "log-ignore", "expected-errors"}
	// These patterns and conditions are applied as they are written.
	rawPatternKeys = []string{"match", "if", "log", "exits", "leader-line", "role-line", "vote-line", "apply-line"}
)

// file has the scalars of a document, by what can replace a secret in them.
type file struct {
	places                []place // are expanded before they are used
	patterns, rawPatterns []place
	notes                 []place // are only read by people
	// fixed has all other texts, one in each line.
	fixed      strings.Builder
	hasChanged bool
}

// place is a scalar, which is a child of its parent.
type place struct {
	parent *yaml.Node
	child  int
	// setting is the name of the setting of which this is one value, or empty.
	setting    string
	isTemplate bool
}

func (p place) text() string { return p.parent.Content[p.child].Value }

func (f *file) set(p place, text string) {
	if text != p.text() {
		p.parent.Content[p.child].SetString(text)
		f.hasChanged = true
	}
}

// collect adds the scalars below a node, which is the value of a key or an element of that value.
func (f *file) collect(node *yaml.Node, key string) {
	for i, child := range node.Content {
		p := place{parent: node, child: i}
		own := key
		switch {
		case node.Kind != yaml.MappingNode:
		case i%2 == 0:
			own = ""
		case !slices.Contains(openMappings, key):
			own = node.Content[i-1].Value
		}
		switch {
		case key == "vary" && child.Kind == yaml.SequenceNode:
			for at := range child.Content {
				f.places = append(f.places, place{parent: child, child: at, setting: node.Content[i-1].Value})
			}
		case child.Kind != yaml.ScalarNode:
			f.collect(child, own)
		case slices.Contains(templateKeys, own) || slices.Contains(wordKeys, own):
			p.isTemplate = slices.Contains(templateKeys, own)
			f.places = append(f.places, p)
			if i == 0 && slices.Contains(commandKeys, own) { // Capsize itself looks at the name of a program.
				f.fixed.WriteString(child.Value + "\n")
			}
		case slices.Contains(patternKeys, own) || key == "known" && own == "match":
			f.patterns = append(f.patterns, p)
		case key == "known" && own == "note":
			f.notes = append(f.notes, p)
		case slices.Contains(rawPatternKeys, own) && node.Kind == yaml.MappingNode:
			f.rawPatterns = append(f.rawPatterns, p)
			fallthrough
		default:
			f.fixed.WriteString(child.Value + "\n")
		}
	}
}

var (
	action = lazy.Compile(`(?s)\{\{.*?\}\}`)
	// literal matches a string in an action.
	literal = lazy.Compile("\"(?:[^\"\\\\]|\\\\.)*\"|`[^`]*`")
)

// hole stands for an action while the rest of a template is searched.
const hole = "{{}}"

// replace is [replaceInTemplate] for the text of a place, which need not be a template.
func (p place) replace(outside, inside func(string) string) string {
	if !p.isTemplate {
		return outside(p.text())
	}
	return replaceInTemplate(p.text(), outside, inside)
}

// replaceInTemplate applies outside to a template in which each action is a [hole], and inside to each string in these
// actions.
func replaceInTemplate(template string, outside, inside func(string) string) string {
	actions := action.FindAllString(template, -1)
	return action.ReplaceAllStringFunc(outside(action.ReplaceAllString(template, hole)), func(string) string {
		next := actions[0]
		actions = actions[1:]
		return literal.ReplaceAllStringFunc(next, func(quoted string) string {
			if strings.Contains(quoted, `\`) { // A reference would stand for the text with its escapes.
				return quoted
			}
			return quoted[:1] + inside(quoted[1:len(quoted)-1]) + quoted[:1]
		})
	})
}

// adopt returns the reference for an obvious secret. If the value has a [hole], only the part before that is replaced.
func adopt(name, value string) string {
	constant, _, varies := strings.Cut(value, hole)
	if varies && (len(constant) < secrets.MinDistinctBytes || !secretName.MatchString(name)) {
		return value // It is an ID or a key with a prefix.
	}
	return secrets.Adopt(variableFor(name), constant) + value[len(constant):]
}

func adoptInText(text string) string { return replaceInText(text, true, adopt) }

// withNamedSecrets returns the text of a place, with a reference for each obvious secret.
func (p place) withNamedSecrets() string {
	if text := p.text(); p.setting != "" {
		if secretName.MatchString(p.setting) && isSecretValue(p.setting, text, true) {
			return adopt(p.setting, text)
		}
		return adoptInText(text)
	}
	text := p.replace(func(text string) string {
		return replaceInScalar(p.parent, p.child, text, adopt)
	}, adoptInText)
	if !p.isTemplate {
		return text
	}
	for _, at := range slices.Backward(encodedLiteral.FindAllStringSubmatchIndex(text, -1)) {
		from, to := max(at[2], at[4]), max(at[3], at[5]) // Only one of the two groups has matched.
		text = text[:from] + p.adoptEncoded(text[:at[0]], text[from:to]) + text[to:]
	}
	return text
}

// encodedLiteral matches an action that only escapes or encodes a string. One of its groups is that string.
var encodedLiteral = lazy.Compile(`\{\{-? *(?:(?:base64|query|path|json) +"([^"\\]+)"` +
	`|"([^"\\]+)" *\| *(?:base64|query|path|json)) *-?\}\}`)

// adoptEncoded returns the string of an [encodedLiteral], with a reference if the text before it names a secret.
func (p place) adoptEncoded(before, literal string) string {
	const sample = "sample-value"
	name := ""
	replaceInScalar(p.parent, p.child, action.ReplaceAllString(before, hole)+sample, func(found, value string) string {
		if value == sample {
			name = found
		}
		return value
	})
	if name == "" || strings.Contains(literal, "secret(") {
		return literal
	}
	if user, password, isLogin := strings.Cut(literal, ":"); isLogin && strings.HasSuffix(before, "Basic ") {
		return user + ":" + adopt("password", password)
	}
	return adopt(name, literal)
}

// referByValue replaces a secret in the places that have it without a name.
func (f *file) referByValue(s secrets.Secret) {
	if len(s.Value) < secrets.MinDistinctBytes || strings.Contains(f.fixed.String(), s.Value) && isCommon(s.Value) {
		return
	}
	var values secrets.Values
	values.Add(s.Value)
	replace := func(text string) string {
		return values.Replace(text, func(start, end int) string {
			found := text[start:end]
			mayBeHole := strings.ContainsAny(found, "{}") && strings.Contains(text, hole)
			if mayBeHole || secrets.IsOrdinary(found) && !standsAlone(text, start, end) {
				return found
			}
			return secrets.Adopt(s.Name, found)
		})
	}
	for _, p := range f.places {
		f.set(p, p.replace(replace, replace))
	}
}

// commonName matches a name such as my-store or etcd3.
var commonName = lazy.Compile(`^[a-z][a-z_-]*\d?$`)

func isCommon(value string) bool { return secrets.IsOrdinary(value) || commonName.MatchString(value) }

// standsAlone reports whether a part of a text is a whole argument or a whole value.
func standsAlone(text string, start, end int) bool {
	return (start == 0 || strings.ContainsAny(text[start-1:start], " \t\n\"'=:")) &&
		(end == len(text) || strings.ContainsAny(text[end:end+1], " \t\n\"'@&,;"))
}

var notInVariable = lazy.Compile(`[^A-Za-z0-9_]+`)

// variableFor returns the name of the environment variable that stands for a secret with a name.
func variableFor(name string) string {
	switch strings.ToLower(name) {
	case strings.ToLower(nameInURL):
		return "URL_PASSWORD"
	case "--user":
		return "USER_PASSWORD"
	case "bearer":
		return "BEARER_TOKEN"
	}
	variable := strings.Trim(notInVariable.ReplaceAllString(strings.ToUpper(name), "_"), "_")
	// The checker rejects unknown variables with its prefix, and every shell sets PWD.
	if isOwn(variable) || variable == "PWD" || variable == "" || variable[0] <= '9' {
		return "SECRET_" + variable
	}
	return variable
}
