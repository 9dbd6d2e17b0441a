package yamlfile

import (
	"iter"
	"reflect"
	"slices"
	"strings"
)

// Fields returns the keys of a struct with their fields, in the order of the file. It includes the fields of the
// structs that are inline, and the Index of each field begins at t.
func Fields(t reflect.Type) iter.Seq2[string, reflect.StructField] {
	return func(yield func(string, reflect.StructField) bool) {
		for field := range t.Fields() {
			key, options, _ := strings.Cut(field.Tag.Get("yaml"), ",")
			if options == "inline" && field.Type.Kind() == reflect.Struct {
				for key, inner := range Fields(field.Type) {
					inner.Index = slices.Concat(field.Index, inner.Index)
					if !yield(key, inner) {
						return
					}
				}
			} else if key != "" && key != "-" && !yield(key, field) {
				return
			}
		}
	}
}
