package schema

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Section describes one kind of mapping in a file, for the manual.
type Section struct {
	// Name is the name of the mapping's definition. It is empty for the file itself.
	Name        string
	Description string
	// Places has the paths of the keys whose value is such a mapping. A key that several mappings have stands there
	// by its name alone.
	Places []string
	// Keys has the keys that no earlier section describes in the same words.
	Keys []Key
	// Shared names the other keys.
	Shared []string
}

// Key is a key of a mapping with its description, which is empty if the field has no comment.
type Key struct{ Name, Description string }

// Sections describes the file, and then each mapping in it, in the order of their first use. It leaves out the
// definitions with the given names.
func (s *Schema) Sections(omitted ...string) []*Section {
	w := walker{
		definitions: s.Definitions, omitted: omitted, paths: make(map[Key]string), shared: make(map[string]string),
	}
	w.describe(new(Section), s, "")
	for _, section := range w.sections {
		for i, path := range section.Places {
			section.Places[i] = cmp.Or(w.shared[path], path)
		}
	}
	return w.sections
}

// walker visits each definition once.
type walker struct {
	definitions map[string]*Schema
	omitted     []string
	// paths has the path at which each key was described.
	paths map[Key]string
	// shared has the names of the keys that several mappings have, by that path.
	shared   map[string]string
	sections []*Section
}

// describe fills in the section of a mapping, and adds those of the mappings in it. The prefix begins the paths of its
// keys.
func (w *walker) describe(section *Section, s *Schema, prefix string) {
	section.Description = s.Description
	w.sections = append(w.sections, section)
	for _, name := range s.keys() {
		key := Key{name, s.Properties[name].Description}
		if first, isDescribed := w.paths[key]; isDescribed && key.Description != "" {
			section.Shared = append(section.Shared, name)
			w.shared[first] = name
			continue
		}
		w.paths[key] = prefix + name
		section.Keys = append(section.Keys, key)
	}
	for _, key := range section.Keys {
		w.visit(s.Properties[key.Name], prefix+key.Name)
	}
}

// visit notes that a value stands at a path, if it is a mapping or a collection of mappings.
func (w *walker) visit(value *Schema, path string) {
	if value.Items != nil {
		w.visit(value.Items, path)
	}
	if named, ok := value.AdditionalProperties.(*Schema); ok {
		w.visit(named, path+".NAME")
	}
	name, isMapping := strings.CutPrefix(value.Ref, definitionPrefix)
	if !isMapping || slices.Contains(w.omitted, name) {
		return
	}
	if i := slices.IndexFunc(w.sections, func(s *Section) bool { return s.Name == name }); i >= 0 {
		w.sections[i].Places = append(w.sections[i].Places, path)
		return
	}
	w.describe(&Section{Name: name, Places: []string{path}}, w.definitions[name], path+".")
}

// keys returns the keys of a mapping: first those of its struct, and then those that a refinement has added.
func (s *Schema) keys() []string {
	added := slices.DeleteFunc(slices.Sorted(maps.Keys(s.Properties)), func(key string) bool {
		return slices.Contains(s.declared, key)
	})
	return slices.Concat(s.declared, added)
}
