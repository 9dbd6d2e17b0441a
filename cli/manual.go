package cli

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/self"
)

func newManual() *cobra.Command {
	return &cobra.Command{
		Use:   "manual DIR",
		Short: "Write a man page for each command",
		Args:  cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return harness.InvalidValue("DIR", args[0], "a directory: "+err.Error())
			}
			return writeManual(cmd.Root(), args[0])
		},
	}
}

// writeManual writes the pages of a command and its subcommands. Cobra's generator is not used because it reads the
// help as Markdown, and so loses its indented lines and words such as <runs>.
func writeManual(cmd *cobra.Command, dir string) error {
	var page strings.Builder
	name := pageName(cmd)
	fmt.Fprintf(&page, ".TH %s 1 \"\" \"Capsize %s\"\n.SH NAME\n%s \\- %s\n.SH SYNOPSIS\n%s\n.SH DESCRIPTION\n",
		roff(strings.ToUpper(name)), self.Version(), roff(name), roff(cmd.Short), roff(cmd.UseLine()))
	for paragraph := range strings.SplitSeq(cmp.Or(cmd.Long, cmd.Short+"."), "\n\n") {
		if strings.HasPrefix(paragraph, " ") {
			fmt.Fprintf(&page, ".PP\n.nf\n%s\n.fi\n", roff(paragraph))
		} else {
			fmt.Fprintf(&page, ".PP\n%s\n", roff(paragraph))
		}
	}
	section := func(title string) func() { // its title is written before its first item
		return func() { page.WriteString(title); title = "" }
	}
	options, commands := section(".SH OPTIONS\n"), section(".SH COMMANDS\n")
	cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
		if flag.Hidden {
			return
		}
		kind, usage := pflag.UnquoteUsage(flag)
		names := strings.TrimPrefix("-"+flag.Shorthand+", --"+flag.Name, "-, ")
		if value := strings.Trim(flag.DefValue, "[]"); value != "" && value != "false" && value != "0" && value != "0s" {
			usage += " (default " + value + ")"
		}
		options()
		fmt.Fprintf(&page, ".TP\n\\fB%s\\fR \\fI%s\\fR\n%s\n", roff(names), roff(kind), roff(usage))
	})
	if cmd.HasExample() {
		fmt.Fprintf(&page, ".SH EXAMPLES\n.nf\n%s\n.fi\n", roff(cmd.Example))
	}
	for _, sub := range cmd.Commands() {
		if !sub.IsAvailableCommand() {
			continue
		}
		commands()
		fmt.Fprintf(&page, ".TP\n.BR %s (1)\n%s\n", roff(pageName(sub)), roff(sub.Short))
		if err := writeManual(sub, dir); err != nil {
			return err
		}
	}
	if cmd.HasParent() {
		fmt.Fprintf(&page, ".SH SEE ALSO\n.BR %s (1)\n", roff(pageName(cmd.Parent())))
	}
	return os.WriteFile(filepath.Join(dir, name+".1"), []byte(page.String()), 0o644)
}

func pageName(cmd *cobra.Command) string { return strings.ReplaceAll(cmd.CommandPath(), " ", "-") }

// roff escapes text, so that no line is a request, and commands can be copied from the page.
func roff(text string) string {
	escaper := strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "~", `\(ti`, "\n.", "\n\\&.")
	return escaper.Replace("\n" + text)[1:]
}
