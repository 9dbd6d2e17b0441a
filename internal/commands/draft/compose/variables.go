package compose

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/dotenv"
	"github.com/compose-spec/compose-go/v2/interpolation"
	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/tree"
	"github.com/compose-spec/compose-go/v2/types"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/usertext"
)

// variables provides the values for interpolation. While the library works, a secret or a missing value is a
// placeholder of one word, which survives the splitting of a command.
type variables struct {
	values types.Mapping
	// written has the value of each secret in clear text, by the variable that stands for it.
	written map[string]string
	// secretNames has the name of each secret by its value, which other values may contain.
	secretNames   map[string]string
	unset         map[string]bool
	expandedBytes int
	notes         []string
	// isExample is true if the values come from an example of .env, in which an empty value is one to fill in.
	isExample bool
}

var (
	secretPlaceholder = lazy.Compile(`__capsize_secret_(\w+?)_end__`)
	unsetPlaceholder  = lazy.Compile(`__capsize_unset_(\w+?)_end__`)
	nonWord           = lazy.Compile(`\W`)
)

func placeholder(kind, name string) string {
	return "__capsize_" + kind + "_" + nonWord.ReplaceAllString(name, "_") + "_end__"
}

// readVariables reads the file .env of a project, or else its example.
func readVariables(dir string) (*variables, error) {
	v := &variables{
		values: types.Mapping{"PWD": dir}, written: make(map[string]string), secretNames: make(map[string]string),
		unset: make(map[string]bool),
	}
	for _, name := range []string{".env", ".env.example", ".env.sample"} {
		found, err := v.readFile(filepath.Join(dir, name), v.values)
		if err != nil || found {
			v.isExample = name != ".env"
			v.note("The variables of the compose file have their values from %s.", name)
			return v, err
		}
	}
	return v, nil
}

func (v *variables) note(format string, args ...any) {
	v.notes = lists.AppendNew(v.notes, fmt.Sprintf(format, args...))
}

var lineNumber = lazy.Compile(`^line \d+: `)

// readFile adds the variables of an environment file to a map, with placeholders for the secrets among them.
func (v *variables) readFile(path string, into map[string]string) (found bool, err error) {
	// A directory named .env is a virtual environment of Python.
	if info, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) || err == nil && info.IsDir() || path == os.DevNull {
		return false, nil
	}
	text, err := ReadText(path)
	if err != nil {
		return false, err
	}
	if err := usertext.Check([]byte(text)); err != nil {
		return false, fmt.Errorf("%s: %w", filepath.Base(path), err)
	}
	text = strings.ReplaceAll(text, "\r\n", "\n")
	v.expandedBytes += len(text)
	err = dotenv.ParseWithFormat(strings.NewReader(text), path, into, func(name string) (string, bool) {
		value, isSet := into[name]
		if !isSet {
			value, isSet = v.values[name]
		}
		return v.provide(name, value, isSet, text)
	}, dotenv.DotEnv)
	if v.expandedBytes > maxExpandedBytes {
		return false, errExpandsTooFar
	}
	if err != nil {
		// The library's message quotes the file, which may have secrets.
		return false, fmt.Errorf("%s: %swant NAME=value, with closed quotes and references such as ${NAME}",
			filepath.Base(path), lineNumber.FindString(err.Error()))
	}
	for _, name := range slices.Sorted(maps.Keys(into)) {
		into[name] = v.hide(name, into[name])
	}
	return true, nil
}

// provide returns what a variable in a text is replaced with.
func (v *variables) provide(name, value string, isSet bool, text string) (string, bool) {
	v.expandedBytes += len(value)
	hasDefault := func(operator string) bool { return strings.Contains(text, "${"+name+operator) }
	switch {
	case v.expandedBytes > maxExpandedBytes:
		return "", true
	case isSet && (value != "" || !v.isExample):
		return v.hide(name, value), true
	case slices.ContainsFunc([]string{":-", "-", ":+", "+"}, hasDefault):
		return "", false
	case !isSet && isSecret(name, "unknown"):
		return placeholder("secret", name), true
	}
	v.unset[name] = true
	return placeholder("unset", name), true
}

// hide returns a value, or its placeholder if it is a secret.
func (v *variables) hide(name, value string) string {
	if secretPlaceholder.MatchString(value) || !isSecret(name, value) {
		return value
	}
	return v.standFor(name, value)
}

// hideWritten replaces by placeholders the obvious secrets that are written in the compose file itself.
func (v *variables) hideWritten(s *Service) {
	inText := func(text string) string { return mask.ReplaceSecrets([]string{text}, v.nameWritten)[0] }
	for _, named := range []map[string]string{s.Env, s.Build.Args} {
		for _, name := range slices.Sorted(maps.Keys(named)) {
			named[name] = strings.TrimPrefix(inText(name+"="+named[name]), name+"=")
		}
	}
	// The words are replaced in place, because an empty command differs from none.
	copy(s.Entrypoint, mask.ReplaceSecrets(s.Entrypoint, v.nameWritten))
	copy(s.Command, mask.ReplaceSecrets(s.Command, v.nameWritten))
	s.Healthcheck = inText(s.Healthcheck)
}

// ReferToSecrets replaces the secrets in a configuration file by references. A variable stands for the same value in
// all files and services of the project.
func (p *Project) ReferToSecrets(text string) string {
	return p.variables.finish(mask.ReplaceInFile(text, p.variables.nameWritten))
}

// nameWritten returns the placeholder for a secret in clear text. If its variable already stands for another value, the
// name gets a number.
func (v *variables) nameWritten(variable, value string) string {
	if secretPlaceholder.MatchString(value) || unsetPlaceholder.MatchString(value) {
		return value
	}
	name := secrets.FreeName(variable, value, func(name string) string { return cmp.Or(v.written[name], v.values[name]) })
	v.written[name] = value
	return v.standFor(name, value)
}

// standFor returns the placeholder of a secret, and remembers the value so that its other copies can be replaced.
func (v *variables) standFor(name, value string) string {
	if len(value) >= minCopiedSecretBytes {
		v.secretNames[value] = name
	}
	return placeholder("secret", name)
}

// minCopiedSecretBytes is the length from which a secret is recognized without its name. A shorter password, such as
// "postgres", is often the name of a service too.
const minCopiedSecretBytes = 2 * secrets.MinDistinctBytes

// randomWord matches a long run of letters and digits, as generated keys have.
var randomWord = lazy.Compile(`[A-Za-z0-9+]{20,}`)

// privateName matches names that the mask of reports does not know, but whose values should not be committed either.
var privateName = lazy.Compile(`(?i)(^|_)(dsn|salt|jwt|pat|pin|creds?|webhook|licen[cs]e)(_URL)?$`)

func isSecret(name, value string) bool {
	if name == "PWD" {
		return false
	}
	// The mask would take a value with such a beginning for a variable or a template.
	variable := name + "=" + strings.TrimLeft(value, "${")
	isIdentifier := strings.HasSuffix(name, "CLUSTER_ID") || strings.Contains(value, "sha256:")
	looksRandom := strings.ContainsAny(randomWord.FindString(value), "0123456789") && !isIdentifier
	return looksRandom || value != "" && privateName.MatchString(name) || mask.Words([]string{variable})[0] != variable
}

func (v *variables) substitute(text string, lookUp template.Mapping) (string, error) {
	result, err := template.Substitute(text, func(name string) (string, bool) {
		value, isSet := lookUp(name)
		return v.provide(name, value, isSet, text)
	})
	if v.expandedBytes > maxExpandedBytes {
		return "", errExpandsTooFar
	}
	return result, err
}

// configure lets the library interpolate with these variables.
func (v *variables) configure(options *interpolation.Options) {
	options.Substitute = v.substitute
	options.TypeCastMapping = maps.Clone(options.TypeCastMapping)
	// A port cannot hold a placeholder, and its number on the host may well be missing.
	ports := tree.NewPath("services", tree.PathMatchAll, "ports", tree.PathMatchList)
	options.TypeCastMapping[ports] = func(port string) (any, error) {
		return unsetPlaceholder.ReplaceAllString(port, ""), nil
	}
}

// explain adds the variables without a value to an error of the library, because they may be its cause.
func (v *variables) explain(err error) error {
	text := unsetPlaceholder.ReplaceAllString(err.Error(), "$${$1}")
	if len(v.unset) > 0 {
		text += "; the file .env gives no value to " + lists.And(slices.Sorted(maps.Keys(v.unset)))
	}
	return errors.New(text)
}

// environmentOf merges the environment files of a service with its own variables.
func (v *variables) environmentOf(service types.ServiceConfig) (map[string]string, error) {
	env := make(map[string]string)
	for _, file := range service.EnvFiles {
		name := filepath.Base(file.Path)
		found, err := v.readFile(file.Path, env)
		if err != nil {
			return nil, err
		}
		if !found && bool(file.Required) {
			env["MISSING"] = mistakes.GapMark("the variables of the env_file, which does not exist, instead of this one")
			v.note("The env_file %s does not exist.", name)
		}
		if file.Format != "" {
			v.note("The env_file %s was read without regard to its format %s, so check its quotes.", name, file.Format)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(service.Environment)) {
		switch value := service.Environment[name]; {
		case value != nil:
			env[name] = *value
		case isSecret(name, "unknown"):
			env[name] = placeholder("secret", name)
		default:
			v.note("The variable %s is left out, because Compose would take it from your shell.", name)
		}
	}
	return env, nil
}

// finish replaces the placeholders in a text by references and gaps.
func (v *variables) finish(text string) string {
	text = withoutReferences(text)
	for _, value := range slices.Backward(slices.Sorted(maps.Keys(v.secretNames))) {
		text = strings.ReplaceAll(text, value, placeholder("secret", v.secretNames[value]))
	}
	text = secretPlaceholder.ReplaceAllString(text, "secret(env:$1)")
	return unsetPlaceholder.ReplaceAllString(text, mistakes.GapMark("the value of the variable $1"))
}

var reference = lazy.Compile(`secret\(\w+:[^()\n]*\)`)

// withoutReferences replaces by a gap each part of a text that a system file would take for a reference to a secret.
// A run would otherwise pass a variable or a file of the user to a program that was never meant to get it.
func withoutReferences(text string) string {
	return reference.ReplaceAllString(text, mistakes.GapMark("text that looked like a reference to a secret"))
}
