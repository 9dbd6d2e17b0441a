package secrets

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
)

// adoptedPrefix begins the variable that has the value of [Adopt] for a name. The processes that a search or a night
// starts inherit it, so they can repeat its saved runs. Programs of the user do not take it for one of their settings.
const adoptedPrefix = "_CAPSIZE_ADOPTED_"

// Secret is a value with the variable that has it, or that a user would choose for it.
type Secret struct{ Name, Value string }

// Adopt treats a value that was given in clear text as if the environment variable with that name had it, and returns
// the reference to save in its place. If the variable has another value, the name gets a number.
func Adopt(name, value string) string {
	resolved.Lock()
	defer resolved.Unlock()
	variable := FreeName(name, value, Getenv)
	_ = os.Setenv(adoptedPrefix+variable, value) // It fails for a zero byte, which no node could be given either.
	text := "secret(env:" + variable + ")"
	resolved.values[text] = value
	resolved.hidden.Add(value)
	return text
}

// FreeName returns the first of name, name_2, name_3 and so on whose variable is empty or already has this value.
func FreeName(name, value string, valueOf func(variable string) string) string {
	variable := name
	for number := 2; cmp.Or(valueOf(variable), value) != value; number++ {
		variable = fmt.Sprint(name, "_", number)
	}
	return variable
}

// Getenv is like [os.Getenv], but it also knows the values of [Adopt].
func Getenv(name string) string { return cmp.Or(os.Getenv(name), os.Getenv(adoptedPrefix+name)) }

// Adopted returns the variables with the values of [Adopt], for a child process that has started before it.
func Adopted() (variables []string) {
	return slices.DeleteFunc(os.Environ(), func(entry string) bool { return !strings.HasPrefix(entry, adoptedPrefix) })
}

// UseAdopted makes [Resolve] use what [Adopted] returned in the parent process.
func UseAdopted(variables []string) {
	for _, entry := range variables {
		name, value, _ := strings.Cut(entry, "=")
		_ = os.Setenv(name, value) // The parent has set it too.
	}
}

// AddUnnamed hides a value that the process has, although no plan names it, such as the token of a job in CI. Unlike
// the other values, it is never sent to an agent.
func AddUnnamed(name, value string) {
	resolved.Lock()
	defer resolved.Unlock()
	if s := (Secret{name, value}); !slices.Contains(resolved.unnamed, s) {
		resolved.unnamed = append(resolved.unnamed, s)
		resolved.hidden.Add(value)
	}
}

// Named returns the secrets for which a variable can stand, those with longer values first.
func Named() []Secret {
	resolved.RLock()
	defer resolved.RUnlock()
	var named []Secret
	for _, text := range slices.Sorted(maps.Keys(resolved.values)) {
		if found := reference.FindStringSubmatch(text); found != nil {
			named = append(named, Secret{strings.TrimPrefix(variableOf(found[1], found[2]), filePrefix), resolved.values[text]})
		}
	}
	named = append(named, resolved.unnamed...)
	slices.SortStableFunc(named, func(a, b Secret) int { return cmp.Compare(len(b.Value), len(a.Value)) })
	return named
}

// VariablesIn returns the sorted names of the environment variables to which the strings in data refer.
func VariablesIn(data any) (names []string) {
	Rewrite(data, func(text string) string {
		for _, found := range reference.FindAllStringSubmatch(text, -1) {
			if found[1] == "env" {
				names = append(names, found[2])
			}
		}
		return text
	})
	slices.Sort(names)
	return slices.Compact(names)
}
