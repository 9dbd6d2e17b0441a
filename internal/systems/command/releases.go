package command

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Release is another release of the system. For this release, these keys override the top-level keys with the same
// names.
type Release struct {
	// Install builds this release.
	Install []string `yaml:"install,omitempty"`
	// Files lists its files.
	Files []File `yaml:"files,omitempty"`
	// Start is its command line.
	Start []string `yaml:"start,omitempty"`
	// Env has its environment variables.
	Env []string `yaml:"env,omitempty"`
}

// InRelease returns the system in another release.
func (s *Spec) InRelease(name string) (*Spec, error) {
	release, known := s.Releases[name]
	if !known {
		return nil, fmt.Errorf("one of the releases in the system file: %s",
			strings.Join(slices.Sorted(maps.Keys(s.Releases)), ", "))
	}
	if len(release.Files) == 0 && len(release.Start) == 0 && len(release.Env) == 0 {
		return nil, fmt.Errorf("releases.%s: want files, start or env", name)
	}
	other := *s
	other.Releases, other.Install = nil, release.Install
	if len(release.Files) > 0 {
		other.Files = release.Files
	}
	if len(release.Start) > 0 {
		other.Start = release.Start
	}
	if len(release.Env) > 0 {
		other.Env = release.Env
	}
	err := other.compileNode()
	if err == nil {
		err = other.Try(nodesChecked)
	}
	if err != nil {
		return nil, fmt.Errorf("releases.%s: %w", name, err)
	}
	return &other, nil
}
