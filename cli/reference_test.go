package cli

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

var update = flag.Bool("update", false, "write docs/command-line.md anew")

const (
	referencePage  = "../docs/command-line.md"
	referenceStart = "<!-- generated: go test ./cli -run CommandLineReference -update -->\n"
	referenceEnd   = "\n## "
)

// TestTheCommandLineReferenceIsUpToDate compares the generated part of the page with the commands.
func TestTheCommandLineReferenceIsUpToDate(t *testing.T) {
	page, err := os.ReadFile(referencePage)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, found := strings.Cut(string(page), referenceStart)
	generated, after, _ := strings.Cut(rest, referenceEnd)
	if !found {
		t.Fatalf("%s has no line %s", referencePage, referenceStart)
	}
	want := reference(newRoot(new(harness.Status)))
	if *update {
		if err := os.WriteFile(referencePage, []byte(before+referenceStart+want+referenceEnd+after), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if generated != want {
		t.Errorf("%s is not up to date: go test ./cli -run CommandLineReference -update", referencePage)
	}
}

// reference returns the table of purposes, and that of the flags which the searching commands share.
func reference(root *cobra.Command) string {
	var page strings.Builder
	page.WriteString("\n| to | run |\n|---|---|\n")
	for _, p := range purposes {
		fmt.Fprintf(&page, "| %s | `checker %s` |\n", markdown(p.goal), p.command)
	}
	page.WriteString("\n| flag of `explore`, `simulate` and `nightly` | meaning |\n|---|---|\n")
	explore, _, _ := root.Find([]string{"explore"})
	for _, flag := range lists.Filter(usedFlags(explore), isShared) {
		fmt.Fprintf(&page, "| `--%s` | %s |\n", flag.Name, markdown(flag.Usage))
	}
	return page.String()
}

// markdown escapes what Markdown would take for markup.
func markdown(text string) string {
	return strings.NewReplacer("<", `\<`, "|", `\|`, "*", `\*`, "_", `\_`).Replace(text)
}
