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

// sharedFlags are described once, although many commands have them.
var sharedFlags = []string{"json", "quiet", "notify"}

// reference lists the flags of a run in their groups and the shared flags, then each command with its other flags.
func reference(root *cobra.Command) string {
	var page, develop strings.Builder
	page.WriteString("\n## Flags of a run\n")
	run, _, _ := root.Find([]string{"run"})
	for _, group := range flagGroups {
		fmt.Fprintf(&page, "\n### %s\n\n", group.heading)
		writeFlags(&page, lists.Map(group.keys, run.Flags().Lookup))
	}
	page.WriteString("\n## Flags for the output\n\n")
	explore, _, _ := root.Find([]string{"explore"})
	writeFlags(&page, lists.Map(sharedFlags, explore.Flags().Lookup))
	page.WriteString("\n## Commands\n")
	for _, cmd := range root.Commands() {
		switch {
		case cmd.Name() == "help" || cmd.Name() == "completion":
		case cmd.GroupID == developGroup:
			fmt.Fprintf(&develop, "| `checker %s` | %s |\n", cmd.Name(), markdown(cmd.Short))
		default:
			writeCommand(&page, cmd, run)
		}
	}
	page.WriteString("\n## Commands for developing Capsize\n\n| command | purpose |\n|---|---|\n")
	return page.String() + develop.String()
}

// writeCommand describes a command. It only names the flags that the page has described before.
func writeCommand(page *strings.Builder, cmd, run *cobra.Command) {
	fmt.Fprintf(page, "\n### checker %s\n\n", cmd.Name())
	if cmd.Use != cmd.Name() {
		fmt.Fprintf(page, "`checker %s`\n\n", cmd.Use)
	}
	page.WriteString(paragraphs(cmd))
	isHelp := func(f *pflag.Flag) bool { return f.Name == "help" || f.Name == helpAll }
	shown, groups := groupFlags(cmd, slices.DeleteFunc(usedFlags(cmd), isHelp))
	var described []string
	if len(groups) > 0 {
		described = append(described, "the [flags of a run](#flags-of-a-run)")
	}
	var own []*pflag.Flag
	shown.VisitAll(func(f *pflag.Flag) {
		ofRun := run.Flags().Lookup(f.Name)
		if slices.Contains(sharedFlags, f.Name) || ofRun != nil && ofRun.Usage == f.Usage {
			described = append(described, "`--"+f.Name+"`")
		} else {
			own = append(own, f)
		}
	})
	if len(described) > 0 {
		line := "Common flags: " + strings.Join(described, ", ") + "."
		if len(line) > maxWidth {
			at := strings.LastIndex(line[:maxWidth], " ")
			line = line[:at] + "\n" + line[at+1:]
		}
		fmt.Fprintf(page, "\n%s\n", line)
	}
	if len(own) > 0 {
		page.WriteString("\n")
		writeFlags(page, own)
	}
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
