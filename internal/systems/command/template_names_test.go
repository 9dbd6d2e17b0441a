package command

import (
	"maps"
	"reflect"
	"slices"
	"testing"
)

func TestEveryNameInTemplatesHasADescription(t *testing.T) {
	standardFunctions := []string{"print", "println", "printf", "html", "js", "urlquery", "eq", "ne"}
	names := slices.Collect(maps.Keys(functions))
	for _, view := range []any{nodeView{}, Peer{}, ownView{}, actionView{}, keyView{}, watchView{}} {
		names = append(names, namesOf(reflect.TypeOf(view))...)
	}
	described := slices.Concat(NodeNames, RequestNames, FunctionNames)
	for _, name := range names {
		isDescribed := slices.ContainsFunc(described, func(d templateName) bool { return d.Name == name })
		if !isDescribed && !slices.Contains(standardFunctions, name) {
			t.Errorf("template_names.go does not describe %s", name)
		}
	}
}
