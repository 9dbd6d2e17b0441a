// Package mask recognizes what is obviously secret, although the user did not name it as a secret: the values of names
// such as password, token and authorization, the passwords of URLs, and bearer tokens.
//
// [Refer] turns those of a plan or a system file into references, after which package secrets hides them everywhere,
// and [Inheritable] keeps those of the environment from the nodes. In any other text they are guesses, so [Text] and
// [Record] change only what people read, never the files from which a run is judged. Whatever is printed or saved as a
// result goes through these two, so a writer needs to know nothing about the run that a text came from. A [Mask] also
// knows the secrets that earlier releases have saved in a run's plan and system file.
package mask

import (
	"path"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
)

// Mask masks the texts of one run. The zero value, and nil, know only the secrets of this process.
type Mask struct {
	values secrets.Values
}

// Of returns the mask that has learnt from YAML files. It skips those that it cannot read.
func Of(paths ...string) *Mask {
	m := new(Mask)
	for _, path := range paths {
		if text, err := yamlfile.Read(path); err == nil {
			m.YAML(string(text))
		}
	}
	return m
}

// Text masks any text.
func (m *Mask) Text(text string) string {
	text = secrets.Hide(text)
	if m != nil {
		text = m.values.Hide(text)
	}
	return replaceInText(text, false, redact)
}

// replacer returns the text that replaces the value of a secret with a name.
type replacer func(name, value string) string

func redact(_, _ string) string { return secrets.Redacted }

// YAML masks a plan or a system file, learns the values, and returns the names that they had. A text without obvious
// secrets is returned as it is. YAML must not be called concurrently with other methods.
func (m *Mask) YAML(text string) (masked string, names []string) {
	found := func(name, value string) string {
		if len(value) >= secrets.MinDistinctBytes { // masking every "1" or "admin" would make reports unreadable
			m.values.Add(value)
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
		return secrets.Redacted
	}
	document := new(yaml.Node)
	if yaml.Unmarshal([]byte(text), document) != nil {
		return replaceInText(text, true, found), names
	}
	replaceInNode(document, found) // the expansion lacks the anchors that nothing refers to
	if expanded := expand(text); expanded != nil {
		document = expanded
		replaceInNode(document, found)
	}
	if len(names) == 0 {
		return text, nil
	}
	data, err := yaml.Marshal(document)
	if err != nil {
		return secrets.Redacted, names
	}
	return string(data), names
}

// expand returns a document in which each value stands beside its name, although the text may have only an alias there.
// It returns nil if the text has no anchor, or cannot be expanded.
func expand(text string) *yaml.Node {
	document := new(yaml.Node)
	if !strings.Contains(text, "&") || yaml.Unmarshal([]byte(text), document) != nil || len(document.Content) == 0 {
		return nil
	}
	if yamlfile.Expand(document.Content[0]) != nil {
		return nil
	}
	return document
}

// InConfig returns the names of the secrets in a file with settings, of any format. It includes comments.
func InConfig(text string) []string {
	_, names := new(Mask).YAML(text)
	var document yaml.Node
	_ = yaml.Unmarshal([]byte(text), &document) // a file of another format has no selectors
	return namesIn(inFile, withoutSelectors(text, &document), true, names)
}

// ReplaceInFile is like [ReplaceSecrets] for a file with settings, of any format.
func ReplaceInFile(text string, replace func(variable, value string) string) string {
	return replaceInFile(text, func(name, value string) string { return replace(variableFor(name), value) })
}

// InProgram returns the names of the secrets in a program, where a key or a token is often an ordinary variable.
func InProgram(text string) []string { return namesIn(inText, text, false, nil) }

// namesIn adds the names of the secrets in a text to a list.
func namesIn(patterns []*lazy.Regexp, text string, isConfig bool, names []string) []string {
	replaceMatches(patterns, text, isConfig, func(name, _ string) string {
		names = append(names, name)
		return secrets.Redacted
	})
	if secrets.Hide(text) != text {
		names = append(names, "the value of a reference")
	}
	if strings.Contains(text, "PRIVATE KEY-----") {
		names = append(names, "a private key")
	}
	slices.Sort(names)
	return slices.Compact(names)
}

var (
	assignment = lazy.Compile(`(?s)^(-{0,2}\w[\w.-]*)=(.+)$`)
	flagName   = lazy.Compile(`^--?\w[\w.-]*$`)
	plainName  = lazy.Compile(`^[\w.-]+$`)
	scheme     = lazy.Compile(`(?i)^(bearer|basic|token|apikey) +`)
)

// hasSelectors reports whether a child of a node is the value of the key keep. In a system file that has places in an
// answer, such as "token: auth.token", and no values.
func hasSelectors(node *yaml.Node, child int) bool {
	isValue := node.Kind == yaml.MappingNode && child%2 == 1
	return isValue && node.Content[child-1].Value == "keep" && node.Content[child].Kind == yaml.MappingNode
}

// withoutSelectors removes from a text the entries that its YAML has under the key keep.
func withoutSelectors(text string, node *yaml.Node) string {
	for i, child := range node.Content {
		if !hasSelectors(node, i) {
			text = withoutSelectors(text, child)
			continue
		}
		for pairs := child.Content; len(pairs) >= 2; pairs = pairs[2:] {
			entry := regexp.QuoteMeta(pairs[0].Value) + `["']?: *["']?` + regexp.QuoteMeta(pairs[1].Value)
			text = regexp.MustCompile(`(?m)`+entry+`["']? *([,}#]|\r?$)`).ReplaceAllString(text, "$1")
		}
	}
	return text
}

// replaceInNode replaces the secrets in the scalars below a node.
func replaceInNode(node *yaml.Node, replace replacer) {
	for i, child := range node.Content {
		if hasSelectors(node, i) {
			continue
		}
		if child.Kind != yaml.ScalarNode {
			replaceInNode(child, replace)
			continue
		}
		if masked := replaceInScalar(node, i, child.Value, replace); masked != child.Value {
			child.SetString(masked)
		}
	}
}

// replaceInScalar replaces the secrets in the text of a node's child. The structure tells where a value ends, even if
// it has spaces.
func replaceInScalar(node *yaml.Node, child int, text string, replace replacer) string {
	name := ""
	value := text
	if parts := assignment.FindStringSubmatch(value); parts != nil && isSecretName(parts[1], true) &&
		node.Kind == yaml.SequenceNode {
		name, value = parts[1], parts[2]
	} else if followsItsName(node, child) {
		name = node.Content[child-1].Value
	}
	if slices.Contains(loginFlags, name) && login.MatchString(value) && !numberedLogin.MatchString(value) {
		_, value, _ = strings.Cut(value, ":")
		name = "--user"
	} else if isPasswordFlag(node, name) {
		name = "password"
	} else if isSecretName(name, true) && plainName.MatchString(name) {
		value = scheme.ReplaceAllString(value, "")
	} else {
		return replaceInText(text, true, replace)
	}
	if !isSecretValue(name, value, true) {
		return replaceInText(text, true, replace)
	}
	return strings.TrimSuffix(text, value) + replace(name, value)
}

// loginFlags are the flags of curl, etcdctl and similar programs that take USER:PASSWORD.
var loginFlags = []string{"--user", "-u", "--proxy-user", "-U"}

var (
	login = lazy.Compile(`^[^\s:/]*:.`)
	// numberedLogin matches a user and a group, or a host and a port, which other programs take with the same flags.
	numberedLogin = lazy.Compile(`^[\w.-]*:\d{1,5}$|^\w+://`)
)

// passwordFlags has the short flags that take a password, by the programs for which they do.
var passwordFlags = map[string]string{
	"redis-cli": "-a", "valkey-cli": "-a", "keydb-cli": "-a", "sshpass": "-p", "mongosh": "-p", "cqlsh": "-p",
}

// isPasswordFlag reports whether a command line has a program that takes its password with a flag.
func isPasswordFlag(command *yaml.Node, flag string) bool {
	return flag != "" && slices.ContainsFunc(command.Content, func(word *yaml.Node) bool {
		return passwordFlags[path.Base(word.Value)] == flag
	})
}

// valuePattern matches a value in a text: a quoted one, or one that ends at a space or a separator.
const valuePattern = `(\\"[^"\\\n]*\\"|"(?:[^"\\\n]|\\.)*"|'[^'\n]*'|[^\s"'\\,;&]+)`

const nameInURL = "the password of a URL"

const (
	secretWords = `(?:pass(?:word|wd|phrase|code)?|pwd?|secret|token|cred(?:ential)?|authorization|auth|cookie|key|psk)s?` +
		`|encrypt|pin`
	// issuedToken matches the tokens of some common services by their prefixes, and a JSON web token.
	issuedToken = `(?:gh[pousr]_|github_pat_|glpat-|xox[abprs]-|[sr]k_(?:live|test)_|sk-(?:proj|ant)-|hvs\.)[\w-]{10,}` +
		`|AKIA[A-Z0-9]{16}|eyJ[\w-]{8,}\.eyJ[\w-]+\.[\w-]+`
	namePattern = `([\w.-]*(?:` + secretWords + `))`
)

// inText match a secret in a text. The groups are its name and its value.
var inText = []*lazy.Regexp{
	lazy.Compile(`(://)[^\s/:@"']*:([^\s/"']+)@`),
	lazy.Compile(`https?(://)([\w-]{20,})@`),              // A user with such a long name and no password is a token.
	lazy.Compile(`(:)([^\s:"')]+)@(?:tcp|unix)\(`),        // Go's driver for MySQL has such addresses.
	lazy.Compile(`(--user)[= ][^\s:"']+:` + valuePattern), // of etcdctl and curl
	lazy.Compile(`(?i)` + namePattern + `\\?["']?[ \t]*[=:][ \t]*\[?(?:(?:bearer|basic|token) +)?` + valuePattern),
	lazy.Compile(`(?i)(?:^|[\s"'\[,])(--?[\w.-]*(?:` + secretWords + `))["']?(?:, ?| +)` + valuePattern),
	lazy.Compile(`\b([Bb]earer) +([\w.~+/=-]{8,})`),
	lazy.Compile(`\bcurl\b[^|;&\n]*? (-u) ?["']?[^\s:"']*:([^\s"']+)`),
	lazy.Compile(`-cli\b[^|;&\n]*? (-a) +` + valuePattern),
	lazy.Compile(`\b()(` + issuedToken + `)`),
	// Whoever knows the path of a webhook can use it.
	lazy.Compile(`https?://[^\s"']*?(hook)s?(?:\.[\w.-]+)?/([\w/%-]{16,})`),
}

// formNames has the names of the secrets that [inText] recognizes by their form, by the first group of their match.
var formNames = map[string]string{
	"://": nameInURL, ":": nameInURL, "--user": "--user", "-u": "--user", "-a": "password", "bearer": "bearer",
	"": "token", "hook": "webhook",
}

// lineEnd matches what may follow the value of a setting in its line.
const lineEnd = `[,;]?(?:[ \t]+#.*)?[ \t\r]*$`

// inFile match a secret in a file with settings, and have the same groups as [inText]. There, a value without quotes
// ends with its line, so it may have separators or several words. Some formats, such as that of Redis, have only a
// space after the name.
var inFile = slices.Concat([]*lazy.Regexp{
	lazy.Compile(`(?im)^[ \t-]*` + namePattern + `[ \t]*[=:][ \t]+(\w[^\s"',;]*(?: \w[^\s"',;:=]*)+)` + lineEnd),
	lazy.Compile(`(?im)^[ \t-]*` + namePattern + `(?:[ \t]*[=:])?[ \t]+("[^"\n]*"|'[^'\n]*'|\w\S*[^\s,;])` + lineEnd),
	lazy.Compile(`(?i)<` + namePattern + `>\s*([^<\n]*[^<\s])\s*</`),
}, inText)

// prose matches a sentence that goes on after a colon, as in "lock without a token: process 3 acquired it".
var prose = lazy.Compile(`^(token|secret|credentials?|authorization|cookie): [a-z]+$`)

// hints are in every text that inText matches, and in every name of a secret. Looking for them is much faster.
var hints = []string{
	"pass", "pw", "secret", "token", "cred", "auth", "cookie", "key", "psk", "bearer", "jwt", "--user", "@", "curl",
	"-cli", "hook", "ghp_", "gho_", "ghu_", "ghs_", "ghr_", "_pat_", "glpat-", "xox", "k_live", "k_test", "sk-", "hvs.",
	"akia", "eyj", "encrypt", "_pin", "-pin",
}

func hasHint(lower string) bool {
	return slices.ContainsFunc(hints, func(hint string) bool { return strings.Contains(lower, hint) })
}

// afterEmptyValue matches the text after a name that has an empty value, and is followed by another variable or a flag.
// A value in base64 may end with an equals sign too, so another empty variable counts only in capitals.
var afterEmptyValue = lazy.Compile(`^=[ \t]+(--?[A-Za-z]|[A-Za-z_][\w.-]*=[^\s=]|[A-Z][A-Z0-9_]*=(\s|$))`)

// findValues returns the positions of the matches of a pattern of [inText], except where the value is empty.
func findValues(pattern *lazy.Regexp, text string) (matches [][]int) {
	for from := 0; ; {
		next := pattern.FindAllStringSubmatchIndex(text[from:], 1)
		if next == nil {
			return matches
		}
		at := next[0]
		for i := range at {
			at[i] += from
		}
		if afterEmptyValue.MatchString(text[at[3]:]) {
			from = at[3] + 1 // What looked like the value may be the name of another secret.
			continue
		}
		matches = append(matches, at)
		from = at[1]
	}
}

// replaceInText replaces the values that follow the name of a secret.
func replaceInText(text string, isConfig bool, replace replacer) string {
	return replaceMatches(inText, text, isConfig, replace)
}

// replaceInFile is like [replaceInText] for the whole text of a file with settings.
func replaceInFile(text string, replace replacer) string {
	return replaceMatches(inFile, text, true, replace)
}

func replaceMatches(patterns []*lazy.Regexp, text string, isConfig bool, replace replacer) string {
	lower := strings.ReplaceAll(strings.ToLower(text), `"key"`, "") // which every line of a history has
	if !hasHint(lower) {
		return text
	}
	for _, pattern := range patterns {
		var masked strings.Builder
		copied := 0
		for _, at := range findValues(pattern, text) {
			name, quoted := text[at[2]:at[3]], text[at[4]:at[5]]
			value := scheme.ReplaceAllString(strings.Trim(quoted, `"'\`), "")
			if ofForm, isForm := formNames[strings.ToLower(name)]; isForm {
				name = ofForm
			} else if !isSecretName(name, isConfig) {
				continue
			}
			isNextFlag := strings.HasPrefix(name, "-") && strings.HasPrefix(value, "-") && text[at[3]] != '='
			if isNextFlag || prose.MatchString(text[at[2]:at[5]]) || !isSecretValue(name, value, isConfig) {
				continue
			}
			start := at[4] + strings.LastIndex(quoted, value)
			masked.WriteString(text[copied:start] + replace(name, value))
			copied = start + len(value)
		}
		text = masked.String() + text[copied:]
	}
	return text
}

var (
	// secretName matches a name by its last word.
	secretName = lazy.Compile(`(?i)(pass(word|wd|phrase|code)s?|secrets?|tokens?|cred(entials?|s)|authorization|cookie|` +
		`[_.-](pass|pwd?|auth|pin|jwt|psk)|(require|store)pass|masterauth|^encrypt|` +
		`(api|access|secret|private|auth|encrypt(ion)?|signing|licen[cs]e|master|shared|account|app)[_.-]?keys?)$`)
	// pluralName matches a name whose value may be a list of secrets, but also their number or a sentence about them.
	pluralName = lazy.Compile(`(?i)(key|token|secret|password)s$`)
	// configName matches further names in a plan or a system file. In a log or an error, a key is mostly one of the store.
	configName   = lazy.Compile(`^(KEY|PASS|PW)$|^--?key$|[_.-](?i:key)$|[a-z]Key$|(?i:password|secret|token)`)
	shortName    = lazy.Compile(`^(PASS|PW)$`)
	variableName = lazy.Compile(`^[A-Z][A-Z0-9_]*_KEY$`)
	// harmlessName matches names that only look secret: keys of a plan, the name of an etcd cluster, and settings.
	harmlessName = lazy.Compile(`(?i)(per.key|ssh.key|public.?key|cluster.token|fencing.?tokens?|` +
		`file|path|dir|ttl|timeout|name|type|length|size)$`)
	// harmlessValue matches switches, templates, variables of a shell, and what is masked already.
	harmlessValue = lazy.Compile(`^(?i:true|false|yes|no|on|off|none|null|nil|simple|jwt|)$|^\{\{|^[{\[]$|` +
		`^\$([{(A-Z]|\d$)|` + secrets.Redacted)
	// amount matches the value of a setting such as TOKEN_RATE, whose name merely has the word of a secret.
	amount = lazy.Compile(`^\d{1,5}(\.\d+)?([nuµm]?s|[mh%]|[KMG]i?B?)?$`)
	// A key or a token may be the path of the file that has it, or a fencing token.
	keyFile      = lazy.Compile(`^(\.{0,2}/[a-z0-9_./-]*|[\w./-]+\.(pem|key))$`)
	fencingToken = lazy.Compile(`^\d+\W*$`)
	keyOrToken   = lazy.Compile(`(?i)(key|token)$`)
)

// followsItsName reports whether a child of a node is the value of the key or the flag before it.
func followsItsName(node *yaml.Node, i int) bool {
	if node.Kind == yaml.MappingNode && i%2 == 1 {
		return true
	}
	return i > 0 && flagName.MatchString(node.Content[i-1].Value) && !strings.HasPrefix(node.Content[i].Value, "-")
}

func isSecretName(name string, isConfig bool) bool {
	if !hasHint(strings.ToLower(name)) {
		return false
	}
	isSecretKey := isConfig && configName.MatchString(name)
	looksSecret := isSecretKey || secretName.MatchString(name) || variableName.MatchString(name)
	return looksSecret && !harmlessName.MatchString(name)
}

func isSecretValue(name, value string, isConfig bool) bool {
	if harmlessValue.MatchString(value) || strings.Contains(value, "secret(") {
		return false
	}
	if pluralName.MatchString(name) && (secrets.IsOrdinary(value) || amount.MatchString(value)) {
		return false
	}
	isSwitch := (value == "0" || value == "1") && !strings.HasSuffix(strings.ToLower(name), "password")
	isSetting := configName.MatchString(name) && !secretName.MatchString(name) && !shortName.MatchString(name)
	if isConfig && (isSwitch || isSetting && amount.MatchString(value)) {
		return false
	}
	if isConfig {
		return !keyOrToken.MatchString(name) || !keyFile.MatchString(value)
	}
	return !keyOrToken.MatchString(name) || !keyFile.MatchString(value) && !fencingToken.MatchString(value)
}
