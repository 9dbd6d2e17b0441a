package command

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/secrets"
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

// settingGroups bounds how often the templates are executed for the second values of all settings, for their third
// values, and so on. If a file has more settings than that, several of them change at once.
const settingGroups = 16

// trySettings executes the templates with each further value of each setting, because a value can select another
// branch of a template.
func (s *Spec) trySettings() error {
	var trials [][]string
	for i, name := range slices.Sorted(maps.Keys(s.Vary)) {
		for position, value := range s.Vary[name][1:] {
			at := position*settingGroups + i%settingGroups
			for len(trials) <= at {
				trials = append(trials, nil)
			}
			trials[at] = append(trials[at], name+"="+value)
		}
	}
	for _, choices := range trials {
		if err := s.tryChoices(choices); err != nil {
			return err
		}
	}
	return nil
}

// tryChoices executes the templates with some choices at once. If that fails, it returns the error of the first choice
// that fails by itself. An error that needs several choices is reported for the run that makes them.
func (s *Spec) tryChoices(choices []string) error {
	other := *s
	err := other.Set(choices)
	if err == nil {
		return nil
	}
	if len(choices) == 1 {
		return fmt.Errorf("with %s: %w", choices[0], err)
	}
	half := len(choices) / 2
	if err := s.tryChoices(choices[:half]); err != nil {
		return err
	}
	return s.tryChoices(choices[half:])
}

// Set chooses values for the settings in Vary, and tries the templates with them. Each choice is NAME=VALUE, whose
// value need not be in the list.
func (s *Spec) Set(choices []string) error {
	if err := s.SetTested(choices); err != nil || len(choices) == 0 {
		return err
	}
	return s.tryFirstNodes()
}

// SetTested is like [Spec.Set] for choices that are known to work.
func (s *Spec) SetTested(choices []string) error {
	s.settings = maps.Clone(s.settings) // Copies of the file share the map.
	for _, choice := range choices {
		name, value, _ := strings.Cut(choice, "=")
		if _, err := s.settings.Setting(name); err != nil {
			return err
		}
		s.settings[name] = value
	}
	return nil
}

// settings are the chosen values, by name.
type settings map[string]string

// Setting returns the value of a setting in this run. It expands a secret, because a template may compare the value.
func (s settings) Setting(name string) (string, error) {
	value, known := s[name]
	if !known {
		return "", &unknownSetting{name, slices.Sorted(maps.Keys(s))}
	}
	return secrets.Expand(value), nil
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
