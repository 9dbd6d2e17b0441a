// Package self describes the running executable: which of the programs in it was selected by the first argument, how
// to start it again, and which version of Capsize it contains.
package self

import (
	"fmt"
	"os"
	"strings"
)

const mark = "capsize:" // precedes the name of the program

// Argument returns the first argument that selects the program with that name.
func Argument(name string) string { return mark + name }

// Program returns the name of the selected program, and its arguments. The name is empty for the
// executable's own program.
func Program() (name string, args []string) {
	if len(os.Args) > 1 {
		if name, marked := strings.CutPrefix(os.Args[1], mark); marked {
			return name, os.Args[2:]
		}
	}
	return "", os.Args[1:]
}

// Argv returns a command line that runs this process's program again with other arguments.
func Argv(args ...string) ([]string, error) {
	path, err := os.Executable()
	if err != nil {
		return nil, fmt.Errorf("find this program's file: %w", err)
	}
	argv := []string{path}
	if name, _ := Program(); name != "" {
		argv = append(argv, Argument(name))
	}
	return append(argv, args...), nil
}

// InstallPrefixVariable has words that precede each install command. With them action.yml lets a checker that runs as
// root build as the job's user, so that later steps meet no caches and build results that belong to root.
const InstallPrefixVariable = "_CAPSIZE_INSTALL_PREFIX"
