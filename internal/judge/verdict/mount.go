package verdict

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/checkers/excuses"
	"github.com/capsize-raft/capsize/internal/checkers/judging"
	"github.com/capsize-raft/capsize/internal/faults/faultspec"
	"github.com/capsize-raft/capsize/internal/nodes/crashes"
	"github.com/capsize-raft/capsize/internal/record/rundir"
)

// crossDeviceTexts are how programs report EXDEV, the error of a rename or a link across a mount.
var crossDeviceTexts = []string{"cross-device link", "Cross-device link", "EXDEV", "CrossesDevices"}

// mountPointError matches the errors of renaming or removing a mount point, and of O_TMPFILE on the disk layer.
// Programs log them for many harmless reasons, so they count only as the cause of an exit.
var mountPointError = lazy.Compile(`(?i)resource busy|operation not supported|\b(EBUSY|EOPNOTSUPP|ENOTSUP)\b`)

// allowForMount makes the violations of a run unknown if a node has met an error that only the mount for disk faults
// causes. The kernel returns these errors without asking the disk layer, so only its answers and its log can tell.
func allowForMount(j *rundir.Judgement, run *rundir.Run, evidence *checkers.Run) {
	isMounted := !run.Facts.Virtual && run.Schedule.Needs(faultspec.Disks)
	hasPassed := judging.Overall(j.Results) == checkers.Valid && len(j.Failures) == 0
	if !isMounted || hasPassed {
		return
	}
	node, text := findMountError(run)
	if text == "" {
		return
	}
	// Every node has the mount from its start, and may report the error late or not at all.
	mounts := lists.Map(run.Facts.Nodes, func(node string) checkers.BrokenAssumption {
		return checkers.BrokenAssumption{
			Node: node, Faults: "the mount over the data directory", Corrupts: true,
			Why: "the data directory is on the same file system as the files around it",
		}
	})
	evidence.Breaches = slices.Concat(mounts, evidence.Breaches)
	for i, result := range j.Results {
		j.Results[i] = excuses.ApplyExcuses(evidence, result)
	}
	j.Notes = append(j.Notes, fmt.Sprintf("an error on %s may come from the test: %.200q. For disk faults "+
		"Capsize mounts a file system over the data directory, so no file can be renamed or linked into it or out of it, "+
		"the directory itself cannot be replaced, and O_TMPFILE fails. Let data name a directory above all these files",
		node, strings.TrimSpace(text)))
}

// findMountError returns the first such error in the history, or else in the logs. text is empty if there is none.
func findMountError(run *rundir.Run) (node, text string) {
	for i := range run.History.Events {
		e := &run.History.Events[i]
		if hasCrossDeviceError([]byte(e.Error)) {
			return e.Node, e.Error
		}
		if e.Exit == nil {
			continue
		}
		if cause, _ := crashes.Reason(e.Exit.Tail); mountPointError.MatchString(cause) {
			return e.Node, cause
		}
	}
	for _, node := range run.Facts.Nodes {
		if line := findCrossDeviceError(run.Logs[node]); line != "" {
			return node, line
		}
	}
	return "", ""
}

func hasCrossDeviceError(line []byte) bool {
	return slices.ContainsFunc(crossDeviceTexts, func(text string) bool { return bytes.Contains(line, []byte(text)) })
}

// findCrossDeviceError returns the first such line of a log. The checker of logs reports one that cannot be read.
func findCrossDeviceError(path string) string {
	const maxLine = 64 << 10
	log, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer func() { _ = log.Close() }() // it is only read
	lines := files.NewLineReader(log, maxLine)
	for {
		line, err := lines.Next()
		if hasCrossDeviceError(line) {
			return string(line)
		}
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) {
			return ""
		}
	}
}
