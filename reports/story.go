package reports

import (
	"cmp"
	"math"
	"slices"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/judge/causes"
	"github.com/capsize-raft/capsize/internal/judge/story"
	"github.com/capsize-raft/capsize/internal/record/evidence"
)

// failureStory returns the steps that have led to the violation of an invalid run. It may have none.
func (r *Run) failureStory() story.Story {
	result := r.deciding()
	if r.Verdict != string(checkers.Invalid) || result == nil {
		return story.Story{}
	}
	cause := r.Cause()
	failure := story.Failure{
		Finding: r.firstFinding(result), Title: r.Title, Mechanism: cause.Mechanism, At: cause.Began,
		Node: cause.Node, Origin: cause.Origin, Shared: r.Shared,
	}
	if v := failure.Finding.Conflict; v != nil && cause.Mechanism == evidence.DeniedWrite {
		failure.Denied, _ = causes.HiddenWrite(*v, r.History)
	}
	return story.Tell(r.inGroup(r.shownGroup(result)).Timeline, failure)
}

// storyView is a story as panels, like those of figure 8 in the Raft paper.
type storyView struct {
	Write         string // that the panels follow; empty: none
	Panels        []storyPanel
	Width, Height int // of each picture; 0: the cluster is too large for one
	// HasUnsynced, HasLost and HasUnsure say whether the legend needs these marks.
	HasUnsynced, HasLost, HasUnsure bool
}

type storyPanel struct {
	story.Step
	Boxes []storyBox
	Links []storyLink
}

// storyBox is a node, whose centre is at X and Y.
type storyBox struct {
	story.Node
	X, Y int
	// Class and CopyClass are the styles of the box and of its mark of the write, which is absent if that is empty.
	Class, CopyClass string
}

// storyLink is a line between the centres of two boxes.
type storyLink struct {
	X1, Y1, X2, Y2 int
	IsCut          bool // in at least one direction
	IsUnsure       bool // it is not known to be cut, but a fault may have cut or disturbed it
}

// maxDrawnNodes is the size of the largest cluster whose links a panel can show.
const maxDrawnNodes = 7

var copyClasses = map[story.Copy]string{story.Stored: "stored", story.Unsynced: "unsynced", story.Lost: "lost"}

// viewStory lays out a story; nil if it has no steps.
func viewStory(s story.Story) *storyView {
	if len(s.Steps) == 0 {
		return nil
	}
	view := &storyView{Write: s.Write}
	var centres [][2]int
	if nodes := len(s.Steps[0].Nodes); nodes <= maxDrawnNodes {
		centres, view.Width, view.Height = ring(nodes)
	}
	for _, step := range s.Steps {
		panel := storyPanel{Step: step}
		for j, centre := range centres {
			node := step.Nodes[j]
			box := storyBox{node, centre[0], centre[1], boxClass(node, step), copyClasses[node.Copy]}
			box.Name = short(node.Name, 9)
			box.Role = short(node.Role, 12)
			for k, other := range panel.Boxes {
				name := step.Nodes[k].Name
				isAmong := func(links []string) bool {
					return slices.Contains(links, node.Name+">"+name) || slices.Contains(links, name+">"+node.Name)
				}
				isUnsure := isAmong(step.Unsure) && !isAmong(step.Cut)
				panel.Links = append(panel.Links, storyLink{other.X, other.Y, box.X, box.Y, isAmong(step.Cut), isUnsure})
				view.HasUnsure = view.HasUnsure || isUnsure
			}
			panel.Boxes = append(panel.Boxes, box)
			view.HasUnsynced = view.HasUnsynced || node.Copy == story.Unsynced
			view.HasLost = view.HasLost || node.Copy == story.Lost
		}
		view.Panels = append(view.Panels, panel)
	}
	return view
}

func boxClass(node story.Node, step story.Step) string {
	class := map[string]string{"leader": "leads", "down": "away", "paused": "away"}[node.Role]
	if node.Acts && step.IsWrong {
		return class + " errs"
	}
	return class
}

// ring places the centres of boxes on an ellipse, the first one at the top, and returns the size that they need.
func ring(boxes int) (centres [][2]int, width, height int) {
	const marginX, marginY = 45, 27 // half of a box, and its frame
	radiusX, radiusY := 72.0, 62.0
	if boxes > 3 {
		radiusX, radiusY = 18*float64(boxes), 17*float64(boxes)
	}
	var xs, ys []int
	for i := range boxes {
		angle := 2 * math.Pi * float64(i) / float64(boxes)
		xs = append(xs, int(math.Round(-radiusX*math.Sin(angle))))
		ys = append(ys, int(math.Round(-radiusY*math.Cos(angle))))
	}
	left, top := slices.Min(xs)-marginX, slices.Min(ys)-marginY
	for i := range boxes {
		centres = append(centres, [2]int{xs[i] - left, ys[i] - top})
	}
	return centres, slices.Max(xs) + marginX - left, slices.Max(ys) + marginY - top
}

// State returns the role and the term of a node in words, for a reader who cannot see the picture.
func (b storyBox) State() string {
	return b.Name + ": " + cmp.Or(b.Role, "role unknown") + histories.InTerm(" in term %d", b.Term)
}
