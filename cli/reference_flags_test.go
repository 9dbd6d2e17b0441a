package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
)

// This file collects the data of docs/command-line.md.

// flagsOfManyCommands mean the same in each command that has them.
var flagsOfManyCommands = []string{"json", "quiet", "notify"}

func commandLinePage() map[string]any {
	root := newRoot(new(harness.Status))
	root.InitDefaultCompletionCmd()
	run, _, _ := root.Find([]string{"run"})
	all := commandsBelow(root)
	var commands, statuses []verdict.Description
	for _, cmd := range all {
		usage := strings.TrimSuffix(cmd.UseLine(), " [flags]")
		commands = append(commands, verdict.Description{Name: usage, Meaning: cmd.Short})
		if status := ownExitStatus(cmd); status != "" {
			statuses = append(statuses, verdict.Description{Name: nameOfCommand(cmd), Meaning: status})
		}
	}
	explore, _, _ := root.Find([]string{"explore"})
	common := verdict.Topic{Title: "Many commands"}
	for _, name := range flagsOfManyCommands {
		common.Items = append(common.Items, describeFlag(explore.Flags().Lookup(name), ""))
	}
	return map[string]any{
		"Commands": commands, "Statuses": statuses, "RunFlags": flagsOfARun(run),
		"OtherFlags": append([]verdict.Topic{common}, otherFlags(all)...),
	}
}

// commandsBelow returns the commands that the help lists, each before its subcommands. The shells of completion are no
// commands of their own.
func commandsBelow(parent *cobra.Command) (all []*cobra.Command) {
	for _, cmd := range parent.Commands() {
		if cmd.Hidden {
			continue
		}
		all = append(all, cmd)
		if cmd.Name() != "completion" {
			all = append(all, commandsBelow(cmd)...)
		}
	}
	return all
}

func nameOfCommand(cmd *cobra.Command) string {
	return strings.TrimPrefix(cmd.CommandPath(), "checker ")
}

// ownExitStatus returns what the help of a command says about its exit status, or "" if that is just the verdict.
func ownExitStatus(cmd *cobra.Command) string {
	_, status, _ := strings.Cut(cmd.Long, "Exit status: ")
	status, _, _ = strings.Cut(status, "\n\n")
	if strings.HasPrefix(status, "0 valid, 1 invalid, 2 ") {
		return ""
	}
	return words.OneLine(status)
}

// flagsOfARun describes the flags of a plan by their groups, also those that the help hides.
func flagsOfARun(run *cobra.Command) []verdict.Topic {
	return lists.Map(plankey.Groups, func(group plankey.Group) verdict.Topic {
		topic := verdict.Topic{Title: string(group)}
		if group == plankey.RunGroup {
			topic.Items = append(topic.Items, describeFlag(run.Flags().Lookup("config"), ""))
		}
		for _, key := range plankey.In(group) {
			if flag := run.Flags().Lookup(key.Name); flag != nil {
				topic.Items = append(topic.Items, describeFlag(flag, defaultOf(flag)))
			}
		}
		return topic
	})
}

// flagUse is a flag that has the same description in some commands.
type flagUse struct {
	flag     *pflag.Flag
	commands []string
	// defaults has the default in each of the commands.
	defaults []string
}

// otherFlags describes each flag that is no key of a plan once, below the names of the commands that have it.
func otherFlags(commands []*cobra.Command) (topics []verdict.Topic) {
	var uses []*flagUse
	for _, cmd := range commands {
		for _, flag := range lists.Filter(usedFlags(cmd), isOtherFlag) {
			i := slices.IndexFunc(uses, func(u *flagUse) bool { return u.flag.Name == flag.Name && u.flag.Usage == flag.Usage })
			if i < 0 {
				i = len(uses)
				uses = append(uses, &flagUse{flag: flag})
			}
			uses[i].commands = append(uses[i].commands, inCodeFont(nameOfCommand(cmd)))
			uses[i].defaults = append(uses[i].defaults, defaultOf(flag))
		}
	}
	for _, use := range uses {
		title := lists.And(use.commands)
		i := slices.IndexFunc(topics, func(t verdict.Topic) bool { return t.Title == title })
		if i < 0 {
			i = len(topics)
			topics = append(topics, verdict.Topic{Title: title})
		}
		topics[i].Items = append(topics[i].Items, describeFlag(use.flag, use.describeDefaults()))
	}
	return topics
}

// isOtherFlag reports whether no other part of the page has a flag.
func isOtherFlag(flag *pflag.Flag) bool {
	if key := plankey.Named(flag.Name); key != nil {
		return !strings.HasPrefix(flag.Usage, key.Help)
	}
	return !slices.Contains(append([]string{"config", "help", helpAll}, flagsOfManyCommands...), flag.Name)
}

func (u *flagUse) describeDefaults() string {
	if lists.AllEqual(u.defaults) {
		return u.defaults[0]
	}
	var each []string
	for i, value := range u.defaults {
		if value != "" {
			each = append(each, value+" in "+u.commands[i])
		}
	}
	return strings.Join(each, ", ")
}

// defaultOf returns the default of a flag, or "" if that is the zero value.
func defaultOf(flag *pflag.Flag) string {
	value := strings.Trim(flag.DefValue, "[]")
	if slices.Contains([]string{"", "false", "0", "0s", "0B"}, value) {
		return ""
	}
	return inCodeFont(value)
}

func describeFlag(flag *pflag.Flag, byDefault string) verdict.Description {
	item := verdict.Description{Name: "--" + flag.Name, Meaning: flag.Usage}
	if flag.Shorthand != "" {
		item.Name += "`, `-" + flag.Shorthand
	}
	if byDefault != "" && item.Meaning != "" {
		item.Meaning += " (default " + byDefault + ")"
	}
	return item
}
