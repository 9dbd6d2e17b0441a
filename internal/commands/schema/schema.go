// Package schema derives JSON Schemas of Capsize's YAML files from the Go types into which they are decoded, so that a
// new key needs no entry anywhere. Descriptions and enumerations come from the source that the checker carries.
//
// A schema accepts what the YAML decoder accepts: a number where text is wanted, and an empty value for any key. It
// does not know the rules that relate one key to another.
package schema

import (
	"cmp"
	"encoding"
	"path"
	"reflect"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/yamlfile"
)

// Schema is the part of JSON Schema, draft 7, that Capsize uses. Editors support that draft best.
type Schema struct {
	Draft       string   `json:"$schema,omitempty"`
	Title       string   `json:"title,omitempty"`
	Description string   `json:"description,omitempty"`
	Ref         string   `json:"$ref,omitempty"`
	Type        []string `json:"type,omitempty"`
	Enum        []any    `json:"enum,omitempty"`
	Examples    []string `json:"examples,omitempty"` // editors offer them, and accept other values too
	Pattern     string   `json:"pattern,omitempty"`
	Minimum     *int     `json:"minimum,omitempty"`
	Maximum     *int     `json:"maximum,omitempty"`
	Items       *Schema  `json:"items,omitempty"`

	Properties           map[string]*Schema `json:"properties,omitempty"`
	PatternProperties    map[string]*Schema `json:"patternProperties,omitempty"`
	AdditionalProperties any                `json:"additionalProperties,omitempty"` // false or a *Schema
	Required             []string           `json:"required,omitempty"`

	AllOf []*Schema `json:"allOf,omitempty"`
	AnyOf []*Schema `json:"anyOf,omitempty"`
	If    *Schema   `json:"if,omitempty"`
	Then  *Schema   `json:"then,omitempty"`

	Definitions map[string]*Schema `json:"definitions,omitempty"`

	// declared has the keys of a struct in the order of its fields.
	declared []string
}

// Text returns the schema of a string, which is one of the values if there are any.
func Text(values ...string) *Schema {
	if len(values) == 0 {
		return &Schema{Type: []string{"string", "number", "boolean", "null"}}
	}
	s := new(Schema)
	for _, value := range values {
		s.Enum = append(s.Enum, value)
		var unquoted any // without quotes, true and 1 are no strings for an editor
		if yaml.Unmarshal([]byte(value), &unquoted) == nil {
			switch unquoted.(type) {
			case bool, int, float64:
				s.Enum = append(s.Enum, unquoted)
			}
		}
	}
	return s
}

// Object returns the schema of a mapping with only these keys.
func Object(properties map[string]*Schema) *Schema {
	return &Schema{Type: []string{"object", "null"}, Properties: properties, AdditionalProperties: false}
}

// Refinements add what a Go type does not tell to the schema of a struct, by its name, such as "plans.Plan". A
// function can get the schemas of other types from of.
type Refinements map[string]func(s *Schema, of func(reflect.Type) *Schema)

// For returns the schema of a file that is decoded into a struct.
func For(file reflect.Type, title string, refine Refinements) *Schema {
	g := generator{
		refine: refine, definitions: make(map[string]*Schema), names: make(map[reflect.Type]string),
		sources: make(map[string]*source),
	}
	root := g.object(file)
	root.Draft = "http://json-schema.org/draft-07/schema#"
	root.Title = title
	root.PatternProperties = map[string]*Schema{"^" + yamlfile.Extension: {}}
	root.Definitions = g.definitions
	return root
}

type generator struct {
	refine      Refinements
	definitions map[string]*Schema      // of structs
	names       map[reflect.Type]string // of their definitions
	sources     map[string]*source      // by import path
}

// definitionPrefix begins each reference to a definition.
const definitionPrefix = "#/definitions/"

const durationPattern = `^[-+]?(0|((\d+\.?\d*|\.\d+)(ns|us|µs|μs|ms|s|m|h))+)$`

func (g generator) of(t reflect.Type) *Schema {
	typed := func(name string) *Schema { return &Schema{Type: []string{name, "null"}} }
	switch kind, zero := t.Kind(), reflect.Zero(t); {
	case kind == reflect.Pointer:
		return g.of(t.Elem())
	case t == reflect.TypeFor[time.Duration](): // only 0 needs no unit
		return &Schema{
			Type: []string{"string", "integer", "null"}, Pattern: durationPattern, Minimum: new(0), Maximum: new(0),
		}
	case t == reflect.TypeFor[yaml.Node](), kind == reflect.Interface:
		return new(Schema)
	case reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]()):
		return typed("string")
	case kind == reflect.String:
		return Text(g.source(t).values[t.Name()]...)
	case kind == reflect.Bool:
		return typed("boolean")
	case zero.CanInt():
		return typed("integer")
	case zero.CanUint():
		return &Schema{Type: []string{"integer", "null"}, Minimum: new(0)}
	case zero.CanFloat():
		return typed("number")
	case kind == reflect.Map:
		return &Schema{Type: []string{"object", "null"}, AdditionalProperties: g.of(t.Elem())}
	case kind != reflect.Struct:
		return &Schema{Type: []string{"array", "null"}, Items: g.of(t.Elem())}
	case t.Name() == "":
		return g.object(t)
	}
	if g.names[t] == "" {
		g.define(t)
	}
	return &Schema{Ref: definitionPrefix + g.names[t]}
}

// define adds the definition of a struct, under a name in the style of a key.
func (g generator) define(t reflect.Type) {
	name := hyphenate(t.Name())
	for g.definitions[name] != nil {
		name = "other-" + name
	}
	g.names[t] = name
	g.definitions[name] = new(Schema) // the type may contain itself
	g.definitions[name] = g.object(t)
}

func nameOf(t reflect.Type) string { return path.Base(t.PkgPath()) + "." + t.Name() }

func (g generator) object(t reflect.Type) *Schema {
	s := Object(make(map[string]*Schema))
	s.Description = g.source(t).describe(t.Name(), "")
	g.addFields(s, t)
	if refine := g.refine[nameOf(t)]; refine != nil {
		refine(s, g.of)
	}
	return s
}

func (g generator) addFields(s *Schema, t reflect.Type) {
	for field := range t.Fields() {
		key, options, _ := strings.Cut(field.Tag.Get("yaml"), ",")
		switch inline := strings.Contains(options, "inline"); {
		case inline && field.Type.Kind() == reflect.Map:
			s.AdditionalProperties = g.of(field.Type.Elem())
		case inline && field.Type.Kind() == reflect.Pointer:
			g.addFields(s, field.Type.Elem())
		case inline:
			g.addFields(s, field.Type)
		case field.IsExported() && key != "-":
			key = cmp.Or(key, strings.ToLower(field.Name))
			declared := g.source(t)
			name := t.Name() + "." + field.Name
			value := g.of(field.Type)
			if values := declared.values[name]; values != nil {
				value = Text(values...)
			}
			value.Description = declared.describe(t.Name(), field.Name)
			s.Properties[key] = value
			s.declared = append(s.declared, key)
		}
	}
}

func (g generator) source(t reflect.Type) *source {
	if g.sources[t.PkgPath()] == nil {
		g.sources[t.PkgPath()] = readSource(t.PkgPath())
	}
	return g.sources[t.PkgPath()]
}
