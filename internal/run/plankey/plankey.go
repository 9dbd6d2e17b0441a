// Package plankey has the keys of a plan, which are also the flags of checker run. Each key is one row of a table, with
// its help, its group and the kinds of test to which it applies. Code names a key by its variable, so a misspelt one
// does not compile, and a [Set] says which keys the user has set.
package plankey

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
)

// Key is a row of the table. It is never changed.
type Key struct {
	Name  string // in a file, and of the flag
	Group Group
	Help  string
	trait Trait
}

// Group is a heading of the help.
type Group string

// The groups, in the order of the help.
const (
	RunGroup     Group = "Run"
	SystemGroup  Group = "System under test"
	ClusterGroup Group = "Cluster"
	ClientGroup  Group = "Clients"
	FaultGroup   Group = "Faults"
	CheckGroup   Group = "Checks"
)

// Groups are all groups.
var Groups = []Group{RunGroup, SystemGroup, ClusterGroup, ClientGroup, FaultGroup, CheckGroup}

// Trait says where a key applies, and what it means to a search. Every key applies to real processes.
type Trait uint8

const (
	// InProgram marks a key that applies to a Go program in virtual time.
	InProgram Trait = 1 << iota
	// InReference marks a key that applies to the simulation of reference nodes.
	InReference
	// ChoosesFaults marks a key with which a user chooses the faults, so that a search does not.
	ChoosesFaults
	// ExcludesScripts marks a key whose value a script would replace, so a search has no scripts if it is set.
	ExcludesScripts
	// AlwaysSaved marks a drawn key that every release has saved in the plan of a run.
	AlwaysSaved

	onlyReal   Trait = 0
	everywhere       = InProgram | InReference
)

// SystemOfFile is the value of [System] which means that [SystemFile] describes the system.
const SystemOfFile = "command"

// All has the keys in the order of the table.
var All []*Key

func add(name string, group Group, trait Trait, help string) *Key {
	key := &Key{Name: name, Group: group, Help: help, trait: trait}
	All = append(All, key)
	return key
}

// Named returns the key with a name, or nil.
func Named(name string) *Key {
	i := slices.IndexFunc(All, func(key *Key) bool { return key.Name == name })
	if i < 0 {
		return nil
	}
	return All[i]
}

// OfField returns the key of a field of the plan.
func OfField(field reflect.StructField) *Key {
	name, _, _ := strings.Cut(field.Tag.Get("yaml"), ",")
	return Named(name)
}

// Is reports whether the key has a trait.
func (k *Key) Is(trait Trait) bool { return k.trait&trait != 0 }

// In returns the keys of some groups.
func In(groups ...Group) []*Key {
	return lists.Filter(All, func(key *Key) bool { return slices.Contains(groups, key.Group) })
}

// Lacking returns the keys that have none of some traits.
func Lacking(traits Trait) []*Key {
	return lists.Filter(All, func(key *Key) bool { return !key.Is(traits) })
}

// Names returns the names of keys.
func Names(keys ...*Key) []string {
	return lists.Map(keys, func(key *Key) string { return key.Name })
}

// Set has the keys that the user has set. A search keeps their values, and draws the others.
type Set map[*Key]bool

// SetOf returns the set for a function of the public API, which knows the keys by name. A nil function has no keys.
func SetOf(isSet func(name string) bool) Set {
	set := make(Set)
	for _, key := range All {
		set[key] = isSet != nil && isSet(key.Name)
	}
	return set
}

// HasNamed is the inverse of [SetOf].
func (s Set) HasNamed(name string) bool { return s[Named(name)] }

// HasAny reports whether the set has a key with a trait.
func (s Set) HasAny(trait Trait) bool {
	return slices.ContainsFunc(All, func(key *Key) bool { return s[key] && key.Is(trait) })
}

// HasAll reports whether the set has every key with a trait.
func (s Set) HasAll(trait Trait) bool {
	return !slices.ContainsFunc(All, func(key *Key) bool { return !s[key] && key.Is(trait) })
}

// With returns a copy of the set that also has these keys.
func (s Set) With(keys ...*Key) Set {
	larger := make(Set)
	maps.Copy(larger, s)
	for _, key := range keys {
		larger[key] = true
	}
	return larger
}
