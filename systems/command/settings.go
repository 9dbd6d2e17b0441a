package command

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/capsize-raft/capsize/mistakes"
)

// compileSettings validates the key vary, and gives each setting its first value.
func (s *Spec) compileSettings() error {
	s.settings = make(settings)
	for _, name := range slices.Sorted(maps.Keys(s.Vary)) {
		if !plainName.MatchString(name) {
			return fmt.Errorf("vary: %q: want a name of letters, digits, dot and dash", name)
		}
		if len(s.Vary[name]) == 0 {
			return fmt.Errorf("vary.%s: want a list of values, of which the first is the default", name)
		}
		s.settings[name] = s.Vary[name][0]
	}
	return nil
}

// lastTried is the text of the last file that has passed [Spec.trySettings].
var lastTried atomic.Value

// trySettingsOnce is [Spec.trySettings] for a file with a text. A search reads the same text for each of its tests.
func (s *Spec) trySettingsOnce(text string) error {
	if lastTried.Load() == text {
		return nil
	}
	if err := s.trySettings(); err != nil {
		return err
	}
	lastTried.Store(text)
	return nil
}

// trySettings executes the templates with each further value of each setting, because a value can select another
// branch of a template.
func (s *Spec) trySettings() error {
	for _, name := range slices.Sorted(maps.Keys(s.Vary)) {
		for _, value := range s.Vary[name][1:] {
			other := *s
			if err := other.Set([]string{name + "=" + value}); err != nil {
				return fmt.Errorf("with %s=%s: %w", name, value, err)
			}
		}
	}
	return nil
}

// Set chooses values for the settings in Vary. Each choice is NAME=VALUE, whose value need not be in the list.
func (s *Spec) Set(choices []string) error {
	if len(choices) == 0 {
		return nil
	}
	s.settings = maps.Clone(s.settings) // copies of the file share it
	for _, choice := range choices {
		name, value, _ := strings.Cut(choice, "=")
		if _, err := s.settings.Setting(name); err != nil {
			return err
		}
		s.settings[name] = value
	}
	return s.tryFirstNodes()
}

// settings are the chosen values, by name.
type settings map[string]string

// Setting returns the value of a setting in this run.
func (s settings) Setting(name string) (string, error) {
	value, known := s[name]
	if !known {
		return "", &unknownSetting{name, slices.Sorted(maps.Keys(s))}
	}
	return value, nil
}

// unknownSetting is the error for a name that the key vary does not have.
type unknownSetting struct {
	name  string
	known []string
}

func (e *unknownSetting) Error() string {
	if len(e.known) == 0 {
		return fmt.Sprintf("no setting %q: the file has no key vary", e.name)
	}
	return fmt.Sprintf("no setting %q under vary; %s", e.name, mistakes.ThereAre(e.known))
}
