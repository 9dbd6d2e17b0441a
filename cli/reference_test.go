package cli

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
)

var update = flag.Bool("update", false, "write docs/command-line.md anew")

const (
	referencePage  = "../docs/command-line.md"
	referenceStart = "<!-- generated: go test ./cli -run CommandLineReference -update -->\n"
)

// TestTheCommandLineReferenceIsUpToDate compares the generated part of the page with the commands.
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

// reference lists the commands. Their flags are left to the help of each command.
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
	return page.String()
}

// markdown escapes what Markdown would take for markup.
func markdown(text string) string {
	return strings.NewReplacer("<", `\<`, "|", `\|`, "*", `\*`, "_", `\_`).Replace(text)
}
