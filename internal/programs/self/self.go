// Package self lets one executable contain several programs: the first argument selects the program.
package self

import "github.com/capsize-raft/capsize/internal/base/self"

// Argument returns the first argument that selects the program with that name.
func Argument(name string) string { return self.Argument(name) }

// Program returns the name of the selected program, and its arguments. The name is empty for the executable's own
// program.
func Program() (name string, args []string) { return self.Program() }

// Argv returns a command line that runs this process's program again with other arguments.
func Argv(args ...string) ([]string, error) { return self.Argv(args...) }
