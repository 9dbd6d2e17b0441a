package command

import (
	"fmt"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/yamlfile"
)

// readModes lets the modes in a list of files mean what they mean to chmod, although YAML takes 755 for a decimal
// number and "0755" for a text. isCopy: [Spec.Save] has written the file, with decimal numbers.
func readModes(files *yaml.Node, isCopy bool) error {
	for _, file := range files.Content {
		mode := yamlfile.ValueOf(file, "mode")
		if mode.IsZero() || mode.Tag == "!!null" {
			continue
		}
		octal, err := strconv.ParseUint(strings.TrimPrefix(mode.Value, "0o"), 8, 12)
		isNumber := mode.Tag == "!!int"
		switch {
		case isNumber && err != nil: // such as 493 or 0x1ed
		case isNumber && isDecimalMode(mode.Value, octal, isCopy):
		case err != nil:
			return fmt.Errorf("line %d: mode: %q: want octal digits as for chmod, such as 755", mode.Line, mode.Value)
		default:
			*mode = yaml.Node{Kind: yaml.ScalarNode, Tag: "!!int", Value: fmt.Sprintf("0o%o", octal), Line: mode.Line}
		}
	}
	return nil
}

// isDecimalMode reports whether digits that could be octal are a decimal number, as programs write 420 for 0644. Nobody
// means an octal mode in which the owner cannot read, or in which the rights grow from the owner to the others.
func isDecimalMode(digits string, octal uint64, isCopy bool) bool {
	const read, everything = 4, 0o777
	decimal, err := strconv.Atoi(digits)
	if err != nil || decimal > everything || strings.HasPrefix(digits, "0") {
		return false
	}
	owner, group, others := octal>>6, octal>>3&7, octal&7
	makesSense := owner&read != 0 && group&^owner == 0 && others&^group == 0
	return isCopy || !makesSense || decimal == everything
}
