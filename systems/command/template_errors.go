package command

import (
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"

	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/mistakes"
)

// unknownField matches the error of text/template for a misspelt name, which mentions the Go type of the
// data.
var unknownField = regexp.MustCompile(`can't evaluate field (\w+) in type \*?(?:command|histories)\.(\w+)`)

// templateTypes are the types whose fields and methods are names in templates.
var templateTypes = map[string]reflect.Type{
	"nodeView": reflect.TypeFor[nodeView](), "clientView": reflect.TypeFor[clientView](), "Peer": reflect.TypeFor[Peer](),
	"operation": reflect.TypeFor[operation](), "Micro": reflect.TypeFor[histories.Micro](),
	"keyView": reflect.TypeFor[keyView](),
}

// explainTemplateError returns the error of a template in terms of the YAML file.
func explainTemplateError(err error) error {
	if port, ok := errors.AsType[*unknownPort](err); ok {
		return port
	}
	if setting, ok := errors.AsType[*unknownSetting](err); ok {
		return setting
	}
	if m := unknownField.FindStringSubmatch(err.Error()); m != nil && templateTypes[m[2]] != nil {
		return fmt.Errorf("unknown name .%s; %s", m[1], mistakes.ThereAre(namesOf(templateTypes[m[2]])))
	}
	return err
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
	for i := range t.NumField() {
		if t.Field(i).IsExported() {
			found = append(found, "."+t.Field(i).Name)
		}
	}
	for pointer, i := reflect.PointerTo(t), 0; i < pointer.NumMethod(); i++ {
		found = append(found, "."+pointer.Method(i).Name)
	}
	slices.Sort(found)
	return found
}
