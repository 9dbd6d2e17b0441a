package command

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
)

// unknownField matches the error of text/template for a misspelt name, which mentions the Go type of the
// data.
var unknownField = lazy.Compile(`can't evaluate field (\w+) in type \*?(?:command|histories)\.(\w+)`)

// misusedJoin matches the errors for wrong arguments of join, which is the only function that takes a list of strings.
var misusedJoin = lazy.Compile(`(arg of type|expected) \[\]string|wrong number of args for join`)

// templateTypes are the types within the data of templates whose fields and methods are names in templates too.
var templateTypes = map[string]reflect.Type{
	"Peer": reflect.TypeFor[Peer](), "Micro": reflect.TypeFor[histories.Micro](),
	"tlsFiles": reflect.TypeFor[tlsFiles](),
}

// explainTemplateError returns the error of a template with the data with, in terms of the YAML file.
func explainTemplateError(err error, with any) error {
	if port, ok := errors.AsType[*unknownPort](err); ok {
		return port
	}
	if errors.Is(err, errNoTLS) {
		return errNoTLS
	}
	if setting, ok := errors.AsType[*unknownSetting](err); ok {
		return setting
	}
	if strings.Contains(err.Error(), "wrong number of args for Kept") {
		return errors.New(`want the name of the value in quotes, as in {{.Kept "token"}} or {{base64 (.Kept "token")}}`)
	}
	if misusedJoin.MatchString(err.Error()) {
		return errors.New(`join wants a list of texts and then a separator; for peers with commas between them, write ` +
			`{{range .Peers}}{{.Dial "peer"}}{{.Comma}}{{end}}, or .Others instead of .Peers`)
	}
	m := unknownField.FindStringSubmatch(err.Error())
	if m == nil {
		return err
	}
	in := reflect.Indirect(reflect.ValueOf(with)).Type()
	if in.Name() != m[2] {
		in = templateTypes[m[2]]
	}
	if in == nil {
		return err
	}
	return &unknownName{m[1], namesOf(in)}
}

// unknownName is the error of a template with a name that its data does not have.
type unknownName struct {
	name  string
	names []string
}

func (e *unknownName) Error() string {
	return fmt.Sprintf("unknown name .%s; %s", e.name, mistakes.ThereAre(e.names))
}

// unknownPort is the error of a template that names a port which the file does not define.
type unknownPort struct {
	name  string
	ports []string
}

func (e *unknownPort) Error() string {
	return fmt.Sprintf("no port %q; %s", e.name, mistakes.ThereAre(e.ports))
}

// namesOf returns the names that a template can use with data of a type.
func namesOf(t reflect.Type) []string {
	var found []string
	for _, field := range reflect.VisibleFields(t) {
		if field.IsExported() {
			found = append(found, "."+field.Name)
		}
	}
	for pointer, i := reflect.PointerTo(t), 0; i < pointer.NumMethod(); i++ {
		found = append(found, "."+pointer.Method(i).Name)
	}
	slices.Sort(found)
	return found
}
