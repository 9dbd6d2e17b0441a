package command

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/capsize-raft/capsize/internal/base/lazy"
)

// templateAction matches the use of a name in a template, but not the braces of a script.
var templateAction = lazy.Compile(`\{\{ *\.[A-Z]`)

// Check is one of the system's own checks.
type Check struct {
	// Command runs after a run, in the directory of the system file, with the run directory as its last argument. Each
	// line that it prints is a finding, and any exit status but 0 makes the run unknown.
	Command []string `yaml:"command"`
	// Timeout is how long the command may take. The default is a minute.
	Timeout time.Duration `yaml:"timeout,omitempty"`
}

func (s *Spec) compileChecks() error {
	for _, name := range slices.Sorted(maps.Keys(s.Checks)) {
		check, where := s.Checks[name], "checks."+name
		switch {
		case !plainName.MatchString(name):
			return fmt.Errorf("%s: want a name of letters, digits, dot and dash", where)
		case len(check.Command) == 0 || check.Command[0] == "":
			return fmt.Errorf("%s.command: want a command that reads the run directory, such as [python3, check.py]", where)
		case slices.ContainsFunc(check.Command, templateAction.MatchString):
			return fmt.Errorf("%s.command: it has no templates; the run directory is added as its last argument", where)
		case check.Timeout < 0:
			return fmt.Errorf("%s.timeout: %s: want a duration such as 30s", where, check.Timeout)
		}
	}
	return nil
}
