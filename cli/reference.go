package cli

import (
	"embed"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"text/template"

	"github.com/capsize-raft/capsize/internal/base/lazy"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/commands/schema"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// This file writes the reference pages of the manual from the program's tables. The checker itself prints only the page
// of the faults, so the data of the other pages is collected in reference_test.go.

//go:embed templates/reference/parts.tmpl templates/reference/faults.md.tmpl
var faultsTemplates embed.FS

// writeReference writes a page, such as faults.md. It fails if one of its entries has no description.
func writeReference(out io.Writer, templates fs.FS, page string, data any) error {
	const dir = "templates/reference/"
	parsed, err := template.New(page+".tmpl").Funcs(template.FuncMap{
		"described": asMarkdown,
		"key":       describedKey,
		"names":     func(names []string) string { return lists.And(lists.Map(names, inCodeFont)) },
		"title":     func(name string) string { return words.Capitalized(strings.ReplaceAll(name, "-", " ")) },
		"summary":   firstSentence,
		"details":   laterSentences,
		"choices":   otherChoices,
	}).ParseFS(templates, dir+page+".tmpl", dir+"parts.tmpl")
	if err != nil {
		return err
	}
	return parsed.Execute(out, data)
}

func inCodeFont(text string) string { return "`" + text + "`" }

// firstSentence returns the beginning of a description, without a full stop.
func firstSentence(text string) string {
	first, _, _ := strings.Cut(text, ". ")
	return strings.TrimSuffix(first, ".")
}

// laterSentences returns the rest. The first sentence about a mapping only repeats the description of its key.
func laterSentences(text string) string {
	_, rest, _ := strings.Cut(text, ". ")
	return rest
}

var (
	pageOfManual  = lazy.Compile(`docs/([a-z-]+\.md)`)
	withoutMarkup = strings.NewReplacer("<", `\<`, "*", `\*`)
)

// asMarkdown returns the description of a name as Markdown, or an error if it is empty.
func asMarkdown(name, description string) (string, error) {
	if description == "" {
		return "", fmt.Errorf("%s has no description", name)
	}
	parts := strings.Split(description, "`")
	for i := 0; i < len(parts); i += 2 { // The other parts are code.
		parts[i] = pageOfManual.ReplaceAllString(withoutMarkup.Replace(parts[i]), "[$1]($1)")
	}
	return strings.Join(parts, "`"), nil
}

// describedKey returns the description of a key, which begins with the name of that key.
func describedKey(key schema.Key) (string, error) {
	text, err := asMarkdown(key.Name, key.Description)
	if name := inCodeFont(key.Name); !strings.HasPrefix(text, name) {
		text = name + ": " + text
	}
	return text, err
}

// otherChoices lists the values that a parameter may have besides its default. It is empty unless they are fixed.
func otherChoices(p schedule.Param) string {
	return lists.Join(schedule.Without(p.Allowed, []string{p.Default}), ", ", inCodeFont)
}

// faultsPage is the data of docs/faults.md.
type faultsPage struct {
	Groups []faultGroup
	// Lacking names, for each kind of virtual time, the faults that do not work there.
	Lacking []schedule.Availability
	// MayEnd names the faults under which a correct process may exit.
	MayEnd    []string
	Breaches  []schedule.Breach
	Scenarios []schedule.Scenario
	Schedule  []*schema.Section
}

type faultGroup struct {
	Name   string
	Faults []faultEntry
}

type faultEntry struct {
	schedule.About
	// DefaultTarget is empty for the usual target, a single random node.
	DefaultTarget string
}

func newFaultsPage() faultsPage {
	page := faultsPage{
		Breaches: schedule.Breaches(), Scenarios: schedule.Scenarios(), Schedule: fileSchema("schedule").Sections(),
		Lacking: []schedule.Availability{
			{Place: "A Go program with `package`", How: faultsLackingIn(withPackage)},
			{Place: "Any other program", How: faultsLackingIn(underSupervisor)},
		},
	}
	for _, fault := range schedule.Faults() {
		page.add(fault.About())
	}
	return page
}

// add enters a fault in its group.
func (p *faultsPage) add(about schedule.About) {
	step := schedule.Planned{Fault: about.Name, Params: about.WithDefaults(nil)}
	if step.MayEnd() {
		p.MayEnd = append(p.MayEnd, about.Name)
	}
	entry := faultEntry{About: about}
	if target := about.Target(step.Params); target != schedule.One {
		entry.DefaultTarget = target
	}
	i := slices.IndexFunc(p.Groups, func(g faultGroup) bool { return g.Name == about.Group })
	if i < 0 {
		i = len(p.Groups)
		p.Groups = append(p.Groups, faultGroup{Name: about.Group})
	}
	p.Groups[i].Faults = append(p.Groups[i].Faults, entry)
}

// faultsLackingIn lists the faults that do not work in a place, and the choices with which others do not.
func faultsLackingIn(place schedule.Place) string {
	var lacking []string
	for _, fault := range schedule.Faults() {
		name := inCodeFont(fault.About().Name)
		switch works, except := place.Supports(fault); {
		case !works:
			lacking = append(lacking, name)
		case len(except) > 0:
			lacking = append(lacking, name+" with "+lists.Join(except, " or ", inCodeFont))
		}
	}
	return lists.And(lacking)
}
