package cli

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/capsize-raft/capsize/harness"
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

// reference lists the flags of a run in their groups, then each command with its other flags.
func reference(root *cobra.Command) string {
	var page strings.Builder
	page.WriteString("\n## Flags of a run\n")
	run, _, _ := root.Find([]string{"run"})
	for _, group := range flagGroups {
		fmt.Fprintf(&page, "\n### %s\n\n", group.heading)
		var flags []*pflag.Flag
		for _, key := range group.keys {
			flags = append(flags, run.Flags().Lookup(key))
		}
		writeFlags(&page, flags)
	}
	page.WriteString("\n## Commands\n")
	for _, cmd := range root.Commands() {
		if cmd.Name() == "help" || cmd.Name() == "completion" {
			continue
		}
		fmt.Fprintf(&page, "\n### checker %s\n\n`checker %s`\n\n%s", cmd.Name(), cmd.Use, paragraphs(cmd))
		shown, groups := shownFlags(cmd)
		var own []*pflag.Flag
		shown.VisitAll(func(f *pflag.Flag) { own = append(own, f) })
		if len(groups) > 0 {
			page.WriteString("\nIt takes the [flags of a run](#flags-of-a-run); its help shows those that it uses.\n")
		}
		if len(own) > 0 {
			page.WriteString("\n")
			writeFlags(&page, own)
		}
	}
	return page.String()
}

func writeFlags(page *strings.Builder, flags []*pflag.Flag) {
	page.WriteString("| flag | default | meaning |\n|---|---|---|\n")
	for _, f := range flags {
		name := "`--" + f.Name + "`"
		if f.Shorthand != "" {
			name = "`-" + f.Shorthand + "`, " + name
		}
		value := strings.Trim(f.DefValue, "[]")
		if value != "" {
			value = " `" + value + "`"
		}
		fmt.Fprintf(page, "| %s |%s | %s |\n", name, value, markdown(strings.ReplaceAll(f.Usage, "\n", " ")))
	}
}

// paragraphs is the explanation that --help prints, with its indented lines as blocks.
func paragraphs(cmd *cobra.Command) string {
	long := cmd.Long
	if long == "" {
		long = cmd.Short + "."
	}
	var parts []string
	for part := range strings.SplitSeq(long, "\n\n") {
		if strings.HasPrefix(part, "  ") {
			part = "```text\n" + strings.ReplaceAll("\n"+part, "\n  ", "\n")[1:] + "\n```"
		} else {
			part = markdown(part)
		}
		parts = append(parts, part)
	}
	return strings.Join(parts, "\n\n") + "\n"
}

// markdown escapes what Markdown would take for markup.
func markdown(text string) string {
	return strings.NewReplacer("<", `\<`, "|", `\|`, "*", `\*`, "_", `\_`).Replace(text)
}
