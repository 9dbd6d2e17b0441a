// Package plankey defines the keys of a plan, which are also the flags of "checker run". Each key is one row of a
// table, which gives its help text, its group and the kinds of test to which it applies. Code refers to a key by its
// variable, so a misspelt key does not compile. A [Set] records which keys the user has set.
//
// To add a key, give a group of plans.Plan a field, and add a row here. Unless any value is valid, package harness must
// validate it, and the flag needs a row in cli/everyflag_test.go.
package plankey

import (
	"iter"
	"maps"
	"reflect"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
)

// Key describes one setting of a plan. Keys are compared by pointer, and must not be modified.
type Key struct {
	// Name is both the key in a configuration file and the name of the flag.
	Name  string
	Group Group
	Help  string
	trait Trait
}

// Group is the heading under which the help lists a key.
type Group string

// Each key belongs to one of these groups.
const (
	RunGroup     Group = "Run"
	SystemGroup  Group = "System under test"
	ClusterGroup Group = "Cluster"
	ClientGroup  Group = "Clients"
	FaultGroup   Group = "Faults"
	CheckGroup   Group = "Checks"
)

// Groups lists all groups in the order in which the help shows them.
var Groups = []Group{RunGroup, SystemGroup, ClusterGroup, ClientGroup, FaultGroup, CheckGroup}

// Trait is a set of bits that say in which simulations a key applies, and how it affects a search. There is no bit for
// real processes, because every key is accepted there.
type Trait uint8

const (
	// InProgram marks a key that applies to a Go program in virtual time.
	InProgram Trait = 1 << iota
	// ChoosesFaults marks a key with which a user chooses the faults, so that a search does not.
	ChoosesFaults
	// ExcludesScripts marks a key whose value a script would override. If the user sets it, a search runs no scripts.
	ExcludesScripts
	// Searched marks a key whose default a search replaces by a value that it draws or derives from its measurements.
	Searched

	onlyReal Trait = 0
)

// SystemOfFile is the value of [System] which means that [SystemFile] describes the system.
const SystemOfFile = "command"

// All lists every key, in the order of the table.
var All []*Key

func add(name string, group Group, trait Trait, help string) *Key {
	key := &Key{Name: name, Group: group, Help: help, trait: trait}
	All = append(All, key)
	return key
}

// Named returns the key with the given name, or nil if there is none.
func Named(name string) *Key {
	i := slices.IndexFunc(All, func(key *Key) bool { return key.Name == name })
	if i < 0 {
		return nil
	}
	return All[i]
}

// Values returns each key with its field in a plans.Plan, in the order of the fields. The argument is a pointer to the
// plan, so that the fields can be set.
func Values(plan any) iter.Seq2[*Key, reflect.Value] {
	return func(yield func(*Key, reflect.Value) bool) {
		value := reflect.ValueOf(plan).Elem()
		for name, field := range yamlfile.Fields(value.Type()) {
			if !yield(Named(name), value.FieldByIndex(field.Index)) {
				return
			}
		}
	}
}

// Is reports whether the key has a trait.
func (k *Key) Is(trait Trait) bool { return k.trait&trait != 0 }

// In returns the keys that belong to any of the given groups.
func In(groups ...Group) []*Key {
	return lists.Filter(All, func(key *Key) bool { return slices.Contains(groups, key.Group) })
}

// Lacking returns the keys that have none of the given traits.
func Lacking(traits Trait) []*Key {
	return lists.Filter(All, func(key *Key) bool { return !key.Is(traits) })
}

// Except returns all keys but the given ones.
func Except(keys ...*Key) []*Key {
	return lists.Filter(All, func(key *Key) bool { return !slices.Contains(keys, key) })
}

// Names returns the names of the given keys.
func Names(keys ...*Key) []string {
	return lists.Map(keys, func(key *Key) string { return key.Name })
}

// Set holds the keys that the user has set. A search keeps their values, and is free to choose the others.
type Set map[*Key]bool

// SetOf returns the set of the keys for whose names isSet returns true.
func SetOf(isSet func(name string) bool) Set {
	set := make(Set)
	for _, key := range All {
		set[key] = isSet(key.Name)
	}
	return set
}

// HasAny reports whether the set has a key with a trait.
func (s Set) HasAny(trait Trait) bool {
	return slices.ContainsFunc(All, func(key *Key) bool { return s[key] && key.Is(trait) })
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
