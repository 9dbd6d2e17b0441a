package reports

import (
	"path/filepath"
	"slices"

	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/base/secrets"
	"github.com/capsize-raft/capsize/internal/base/words"
)

// masked returns the run as every report shows it, without secrets. Names and paths are not masked, because a password
// such as "postgres" must not change the name of a test, or the command that repeats it.
func (r *Run) masked() *Run {
	if r.mask != nil {
		return r
	}
	shown := *r
	shown.mask = new(mask.Mask)
	if r.Dir != "" {
		shown.mask = mask.Of(filepath.Join(r.Dir, "plan.yaml"), filepath.Join(r.Dir, "system.yaml"))
	}
	shown.Inputs = slices.Clone(r.Inputs)
	for i, input := range r.Inputs {
		var names []string
		if shown.Inputs[i].Value, names = shown.mask.YAML(input.Value); len(names) > 0 {
			shown.Needs = append(slices.Clip(shown.Needs), "the secrets that "+input.Key+" shows as "+secrets.Redacted)
		}
		var hasOmitted bool
		if shown.Inputs[i].Value, hasOmitted = shown.mask.Omit(shown.Inputs[i].Value); hasOmitted {
			shown.Needs = append(slices.Clip(shown.Needs), "the values that "+input.Key+" shows as "+secrets.Redacted+
				", which might be secrets, and which the file in the run directory has")
		}
	}
	hide := func(text string) string { return shown.mask.Text(words.Uncoloured(text)) }
	shown.Plan = secrets.Rewrite(r.Plan, hide)
	shown.Release = hide(r.Release)
	shown.Headline = hide(r.Headline)
	shown.Hint = hide(r.Hint)
	if shown.Title == "" {
		shown.Title, _ = TitleOf(r)
	}
	shown.Title = hide(shown.Title)
	shown.Harness = secrets.Rewrite(r.Harness, hide)
	shown.Warnings = secrets.Rewrite(r.Warnings, hide)
	shown.Notes = secrets.Rewrite(r.Notes, hide)
	shown.Advice = secrets.Rewrite(r.Advice, hide)
	shown.Conditions = secrets.Rewrite(r.Conditions, hide)
	shown.Shared = secrets.Rewrite(r.Shared, hide)
	shown.Moments = secrets.Rewrite(r.Moments, hide)
	shown.Results = secrets.Rewrite(r.Results, hide)
	shown.History = secrets.RewriteTexts(r.History, hide)
	shown.happened = shown.timeline()
	return &shown
}
