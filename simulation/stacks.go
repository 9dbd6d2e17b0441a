package simulation

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// maxPlaces bounds the lines of the source that [waitingPlaces] lists.
const maxPlaces = 8

// stackHeader matches the first line of a stack. Its groups are what the goroutine waits for, and its node.
var stackHeader = lazy.Compile(`^goroutine \d+ [^\[]*\[([^,(\]]*[^,(\] ]).*, node ([^ \]]+)`)

// describeWaits says where the goroutines of the tested package waited while the nodes did not answer, or returns "".
func (o *outcome) describeWaits(dir rundir.Directory) string {
	if o.Blocked == "" {
		return ""
	}
	places := waitingPlaces(o.Blocked, startDirectory)
	if places == "" {
		return ""
	}
	return "While the cluster did not serve, your goroutines waited at these lines:\n" + places +
		"All stacks: " + filepath.Join(string(dir), stacksFile)
}

// waitingPlaces condenses the stacks of some nodes to the lines of the package in dir at which their goroutines wait.
// It returns "" if no stack has such a line.
func waitingPlaces(stacks, dir string) string {
	frame := regexp.MustCompile(`(?m)^\t(?:.*/)?` + regexp.QuoteMeta(filepath.Base(dir)) + `/([^/\n]+\.go:\d+)`)
	var places []string
	nodes := make(map[string][]string)
	for stack := range strings.SplitSeq(stacks, "\n\n") {
		stack, _, _ = strings.Cut(stack, "\ncreated by ")
		header, innermost := stackHeader.FindStringSubmatch(stack), frame.FindStringSubmatch(stack)
		if header == nil || innermost == nil {
			continue
		}
		place := fmt.Sprintf("%s (%s)", innermost[1], header[1])
		places = lists.AppendNew(places, place)
		nodes[place] = lists.Union(nodes[place], []string{header[2]})
	}
	return lists.Join(places[:min(len(places), maxPlaces)], "", func(place string) string {
		return fmt.Sprintf("  %s on %s\n", place, lists.And(nodes[place]))
	})
}
