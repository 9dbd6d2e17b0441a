package command

import (
	"errors"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
)

// checkFinished refuses a compose file, and a draft of checker init that still has gaps. Their other mistakes would
// only distract from that.
func checkFinished(root *yaml.Node) error {
	hasServices := !yamlfile.ValueOf(root, "services").IsZero() || !yamlfile.ValueOf(root, "include").IsZero()
	if hasServices && yamlfile.ValueOf(root, "client").IsZero() {
		return errors.New("this is a compose file; run `checker init` with its path to make a system file from it")
	}
	open := mistakes.OpenGaps(root)
	if len(open) == 0 {
		return nil
	}
	return fmt.Errorf("this draft still has %s; replace each FILL-IN(…):\n  %s", words.Plural(len(open), "gap"),
		strings.Join(open, "\n  "))
}

// ExpandTemplate executes a template of start, args or env for one of the nodes, and returns the arguments that it
// gives. The function address returns the address of a named port of a node, for both .Listen and .Dial.
func ExpandTemplate(
	text string, nodes []string, index int, ports []string, address func(node, port string) string,
) ([]string, error) {
	parsed, err := parseTemplate("template", text)
	if err != nil {
		return nil, err
	}
	view := &nodeView{
		Node: nodes[index], Index: index, all: nodes, ports: ports, listen: address,
		dial: func(_, to, port string) string { return address(to, port) },
	}
	return fillAll([]textTemplate{parsed}, fileView{view, len(text)})
}
