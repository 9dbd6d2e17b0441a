package compat

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"
)

var (
	// flagEntry matches a flag in a help text, with all lines of its description.
	flagEntry = regexp.MustCompile(`(?m)^ {2,6}(?:-\w, )?--?([a-z][\w-]*).*(?:\n(?: {7,}| *\t).*)*`)
	// printedDefault matches the value that a library of flags appends, but no explanation in words.
	printedDefault = regexp.MustCompile(`\(default ("[^"]*"|\S+)\)$`)
)

// defaultsIn returns the default of each flag in a help text. The help omits a zero value.
func defaultsIn(command, help string) (lines []string) {
	if _, usage, ok := strings.Cut(help, "\nUsage:\n"); ok {
		help = usage // the description may have examples
	}
	for _, entry := range flagEntry.FindAllStringSubmatch(help, -1) {
		value := "zero"
		if match := printedDefault.FindStringSubmatch(strings.Join(strings.Fields(entry[0]), " ")); match != nil {
			value = match[1]
		}
		lines = append(lines, command+" --"+entry[1]+" is "+value)
	}
	return lines
}

// defaults returns the defaults of the flags of all programs, and those of the keys of a plan.
func defaults(t *testing.T) (lines []string) {
	for command, help := range helpTexts(t) {
		lines = append(lines, defaultsIn(command, help)...)
	}
	plan, _ := execute(t, nil, "checker", "config")
	return append(lines, valuesIn(t, "plan", plan)...)
}

func TestAChangedDefaultIsReportedAndAChangedDescriptionIsNot(t *testing.T) {
	t.Parallel()
	help, _ := execute(t, nil, "checker", "run", "--help-all")
	golden := strings.Join(defaultsIn("checker run", help), "\n")
	for edit, want := range map[[2]string][]string{
		{`"register")`, `"set")`}:                   {`checker run --workload is "register"`},
		{"  --nodes int ", "  --nodes int ever so"}: nil,
	} {
		edited := strings.Replace(help, edit[0], edit[1], 1)
		if got := missing(golden, defaultsIn("checker run", edited)); edited == help || !slices.Equal(got, want) {
			t.Errorf("replacing %q with %q is reported as %q, want %q", edit[0], edit[1], got, want)
		}
	}
}

// valuesIn returns the keys of a YAML map with their values.
func valuesIn(t *testing.T, name, text string) (lines []string) {
	var values map[string]any
	must(t, yaml.Unmarshal([]byte(text), &values))
	for key, value := range values {
		lines = append(lines, fmt.Sprintf("%s .%s is %q", name, key, fmt.Sprint(value)))
	}
	return lines
}
