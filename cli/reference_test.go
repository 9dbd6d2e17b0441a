package cli

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

var update = flag.Bool("update", false, "write docs/command-line.md anew")

const (
	referencePage  = "../docs/command-line.md"
	referenceStart = "<!-- generated: go test ./cli -run CommandLineReference -update -->\n"
)

// TestTheCommandLineReferenceIsUpToDate compares the generated part of the page with the commands and their flags.
func TestTheCommandLineReferenceIsUpToDate(t *testing.T) {
	page, err := os.ReadFile(referencePage)
	if err != nil {
		t.Fatal(err)
	}
	written, generated, found := strings.Cut(string(page), referenceStart)
	if !found {
		t.Fatalf("%s has no line %s", referencePage, referenceStart)
	}
	want := reference(newRoot(new(harness.Status)))
	if *update {
		if err := os.WriteFile(referencePage, []byte(written+referenceStart+want), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if generated != want {
		t.Errorf("%s is not up to date: go test ./cli -run CommandLineReference -update", referencePage)
	}
}

// reference lists the commands, and the flags that they share. The other flags are left to the help of each command.
func reference(root *cobra.Command) string {
	var page strings.Builder
	page.WriteString("\n## Commands\n")
	for _, group := range root.Groups() {
		fmt.Fprintf(&page, "\n| %s | purpose |\n|---|---|\n", group.Title)
		for _, cmd := range root.Commands() {
			if cmd.GroupID == group.ID && cmd.IsAvailableCommand() {
				fmt.Fprintf(&page, "| `checker %s` | %s |\n", cmd.Name(), markdown(cmd.Short))
			}
		}
	}
	page.WriteString("\n## Flags of a run\n\n")
	page.WriteString("A flag without a default is off, zero or empty, unless its meaning says otherwise.\n")
	run, _, _ := root.Find([]string{"run"})
	for _, group := range flagGroups {
		fmt.Fprintf(&page, "\n### %s\n\n", group.heading)
		writeFlags(&page, lists.Map(group.keys, run.Flags().Lookup))
	}
	page.WriteString("\n### Output\n\n")
	writeFlags(&page, lists.Map([]string{"json", "quiet", "notify"}, run.Flags().Lookup))
	return page.String()
}

// writeFlags writes a table of flags. A default follows its flag, unless it is the zero value.
func writeFlags(page *strings.Builder, flags []*pflag.Flag) {
	page.WriteString("| flag and default | meaning |\n|---|---|\n")
	for _, f := range flags {
		name := "--" + f.Name
		if value := strings.Trim(f.DefValue, "[]"); !slices.Contains([]string{"", "false", "0", "0s", "0B"}, value) {
			name += "=" + value
		}
		if f.Shorthand != "" {
			name = "-" + f.Shorthand + "`, `" + name
		}
		fmt.Fprintf(page, "| `%s` | %s |\n", name, markdown(strings.ReplaceAll(f.Usage, "\n", " ")))
	}
}

// markdown escapes what Markdown would take for markup.
func markdown(text string) string {
	return strings.NewReplacer("<", `\<`, "|", `\|`, "*", `\*`, "_", `\_`).Replace(text)
}
