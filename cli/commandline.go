package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/self"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// givenFlags returns the flags of a command line, except for some.
func givenFlags(cmd *cobra.Command, omit ...string) (given []*pflag.Flag) {
	cmd.Flags().Visit(func(flag *pflag.Flag) {
		if !slices.Contains(omit, flag.Name) {
			given = append(given, flag)
		}
	})
	return given
}

// flagText returns the value of a flag as it is written on a command line.
func flagText(flag *pflag.Flag) string {
	if _, isList := flag.Value.(pflag.SliceValue); isList {
		return strings.TrimSuffix(strings.TrimPrefix(flag.Value.String(), "["), "]")
	}
	return flag.Value.String()
}

// rerunCommand returns the command line without its seed and some other flags. It appears in all results, so it has
// references in place of obvious secrets.
func rerunCommand(cmd *cobra.Command, omit ...string) string {
	line := append([]string{self.Command(), cmd.Name()}, lists.Map(cmd.Flags().Args(), words.Shell)...)
	for _, flag := range givenFlags(cmd, append(omit, "seed", "json", "notify")...) {
		value := flag.Value.String()
		if list, isList := flag.Value.(pflag.SliceValue); isList {
			value = strings.Join(mask.ReferInWords(list.GetSlice()), ",")
		}
		word := "--" + flag.Name
		if flag.NoOptDefVal == "" || value != flag.NoOptDefVal {
			word += "=" + words.Shell(value)
		}
		line = append(line, word)
	}
	return strings.Join(line, " ")
}
