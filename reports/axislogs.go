package reports

import (
	"time"

	"github.com/capsize-raft/capsize/internal/reports/excerpt"
	"github.com/capsize-raft/capsize/internal/reports/pictures"
)

// logScene has the lines of a node that the page lists below the time axis.
type logScene struct {
	Node    string            `json:"node"`
	File    string            `json:"file"` // link
	Trace   bool              `json:"trace"`
	Missing string            `json:"missing,omitempty"` // why the page lacks lines
	Untimed bool              `json:"untimed,omitempty"` // its lines are listed at any time
	Times   []pictures.Micros `json:"times"`
	Timed   []bool            `json:"timed"` // false: the line has the time of the line before
	Numbers []int             `json:"numbers"`
	Texts   []string          `json:"texts"`
}

const (
	logsRoom      = 1 << 20 // bytes of all logs, before compression
	maxMilestones = 2000    // of a node
)

// logsOf returns the log of each node, and the main events of its trace. Long files are complete around a time.
func (f *nodeFiles) logsOf(around time.Duration) (logs []logScene) {
	wall, group := f.run.checked().WallClock(), f.run.shownGroup(f.run.deciding())
	add := func(node, path string, read func(*excerpt.File) ([]excerpt.Line, bool)) {
		file, _ := f.file(path)
		if file == nil || f.run.Started.IsZero() {
			return
		}
		lines, whole := read(file)
		log := logScene{Node: safeLine(node, 40), File: f.link(path), Trace: path == f.run.Traces[node]}
		if log.Untimed = !file.Timed(); !whole {
			log.Missing = "only a part is in this page"
		}
		for _, line := range lines {
			at, _ := wall.At(node, f.run.Started.Add(line.At)) // the script lists times outside of the run at its ends
			if file.HasRunTimes() {
				at = line.At
			}
			log.Times, log.Timed = append(log.Times, pictures.Micros(at)), append(log.Timed, line.Timed)
			log.Numbers = append(log.Numbers, line.Number)
			log.Texts = append(log.Texts, safeLine(f.members.Name(excerpt.Untimed(line.Text)), 2*lineText))
		}
		logs = append(logs, log)
	}
	for _, node := range f.run.Nodes {
		add(node, f.run.Logs[node], func(file *excerpt.File) ([]excerpt.Line, bool) {
			return file.Sample(around, logsRoom/int64(len(f.run.Nodes)))
		})
		add(node, f.run.Traces[node], func(file *excerpt.File) ([]excerpt.Line, bool) {
			file.Group = group
			return file.Milestones(around, maxMilestones)
		})
	}
	return logs
}
