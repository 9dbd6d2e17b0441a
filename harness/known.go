package harness

import (
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"sync"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/checkers"
	"github.com/capsize-raft/capsize/histories"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mistakes"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/findings/known"
	"github.com/capsize-raft/capsize/internal/findings/known/shipped"
	"github.com/capsize-raft/capsize/internal/instrument/openbugs"
	"github.com/capsize-raft/capsize/internal/judge/verdict"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/script/rules"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// shippedFindings is the item for the entries that come with Capsize.
const shippedFindings = "shipped"

// ReadKnownFiles replaces each file in Known by its entries, so that the plan can be used elsewhere. The paths are
// relative to dir.
func ReadKnownFiles(p *Plan, dir string) error {
	var items plans.KnownFindings
	for _, item := range p.Known {
		if item == shippedFindings || plans.IsKnownEntry(item) {
			items = append(items, item)
			continue
		}
		text, err := yamlfile.Read(files.Resolve(dir, item))
		if err != nil {
			return InvalidValue("known", item, shippedFindings+", or a YAML file with a list of entries: "+err.Error())
		}
		entries, err := parseKnown(text)
		if err != nil {
			return invalid("known", item, err.Error())
		}
		items = append(items, itemsOf(entries)...)
	}
	p.Known = items
	return nil
}

// parseKnown reads a list of entries, which may be under the key known, as a verdict suggests them.
func parseKnown(text []byte) (known.List, error) {
	var file knownFile
	err := yamlfile.Decode(text, &file)
	if errors.Is(err, yamlfile.ErrEmpty) {
		return nil, fmt.Errorf("%w: want a list of entries, or [] for none", err)
	}
	if err != nil {
		return nil, err
	}
	entries := entriesOf(file.entries)
	for _, entry := range entries {
		if err := entry.Validate(); err != nil {
			return nil, fmt.Errorf("%s: %w", entry, err)
		}
	}
	return entries, nil
}

// knownFile decodes a list of entries, which may be under the key known.
type knownFile struct{ entries []command.Known }

// UnmarshalYAML has the signature with a function, because only that one keeps rejecting unknown keys.
func (f *knownFile) UnmarshalYAML(decode func(any) error) error {
	var root yamlfile.Root
	if err := decode(&root); err != nil {
		return err
	}
	var file struct {
		Known []command.Known `yaml:"known"`
	}
	var into any = &file.Known
	if root.Kind == yaml.MappingNode {
		into = &file
	}
	if err := decode(into); err != nil {
		return mistakes.InYAML(err, reflect.TypeOf(into).Elem())
	}
	f.entries = file.Known
	return nil
}

func entriesOf(written []command.Known) known.List {
	return lists.Map(written, func(entry command.Known) known.Entry { return known.Entry(entry) })
}

func itemsOf(entries known.List) plans.KnownFindings { return lists.Map(entries, known.Entry.JSON) }

// ownKnown returns the entries of the key known. It leaves out one with an empty condition, so that a stored run opens,
// and [resolvedPlan.validateKnown] refuses it in a new one.
func ownKnown(p Plan) (all known.List, err error) {
	if err := ReadKnownFiles(&p, ""); err != nil {
		return nil, err
	}
	for _, item := range p.Known {
		entries, err := entriesOfItem(&p, item)
		if err != nil && !errors.Is(err, yamlfile.ErrEmptyValue) {
			return nil, invalid("known", item, err.Error())
		}
		for _, entry := range entries {
			all = lists.AppendNew(all, entry)
		}
	}
	return all, nil
}

func entriesOfItem(p *Plan, item string) (known.List, error) {
	if item == shippedFindings {
		return shippedEntries(p), nil
	}
	entries, err := parseKnown([]byte("[" + item + "]"))
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		entries = append(entries, shipped.Successors(p.System, entry)...)
	}
	return entries, nil
}

// shippedEntries returns the open bugs of the system. The program of a system file may use any library.
func shippedEntries(p *Plan) known.List {
	if p.HasSystemFile() {
		return shipped.OfLibraries()
	}
	return shipped.Of(p.System)
}

// shippedCaveat says if the program lacks the hooks that its known findings need; "" if it has them.
func (p *resolvedPlan) shippedCaveat() string {
	isBuiltElsewhere := p.HasSystemFile() || p.NodeBinary != "" && p.system.Module != ""
	if !isBuiltElsewhere || isSimulatedProgram(&p.Plan) || len(p.knownFindings().Causes()) == 0 {
		return ""
	}
	return "the shipped known findings of libraries have no effect, because Capsize " +
		"recognizes their causes only in a program that it builds itself, as checker simulate does"
}

// knownFindings returns those of the system file and of the plan.
func (p *resolvedPlan) knownFindings() known.List {
	return slices.Concat(entriesOf(p.system.file.Known), p.system.known)
}

// causeHint names an open bug whose cause has occurred in a run that does not list it; "" if there is none.
func (p *resolvedPlan) causeHint(events []histories.Event) string {
	for _, entry := range shippedEntries(&p.Plan) {
		isCause := func(e histories.Event) bool { return e.F == known.CauseEvent && e.Key == entry.Cause }
		at := slices.IndexFunc(events, isCause)
		if at >= 0 && !slices.Contains(p.knownFindings().Causes(), entry.Cause) {
			return fmt.Sprintf("At %s, %s met the cause of an open bug (%s), which may explain this. To count the open bugs "+
				"and look for others, add --known %s.", checkers.Clock(events[at].Time), events[at].Node, entry.Name,
				shippedFindings)
		}
	}
	return ""
}

// shippedHint tells a user who has no known findings that some come with the system; "" if none do.
func (p *resolvedPlan) shippedHint() string {
	if len(p.Known) > 0 || shipped.Of(p.System) == nil {
		return ""
	}
	return "The latest release of " + p.System + " has open bugs. To count those and look for others, add --known " +
		shippedFindings + "."
}

// validateKnown checks the entries of the key known.
func (p *resolvedPlan) validateKnown() error {
	for _, item := range lists.Filter(p.Known, plans.IsKnownEntry) {
		if _, err := entriesOfItem(&p.Plan, item); err != nil {
			return invalid("known", item, err.Error())
		}
	}
	names := p.namesInKnown()
	for _, entry := range p.system.known {
		if err := names.check(entry); err != nil {
			return invalid("known", entry.String(), err.Error())
		}
	}
	return nil
}

// checkKnownKinds checks the entries of the system file.
func (p *resolvedPlan) checkKnownKinds() error {
	names := p.namesInKnown()
	for i, entry := range entriesOf(p.system.file.Known) {
		if err := names.check(entry); err != nil {
			return fmt.Errorf("known[%d].%w", i, err)
		}
	}
	return nil
}

// knownNames has the values that the keys of a known finding may have. Each list is made at its first use.
type knownNames struct{ kinds, rules, faults func() []string }

func (p *resolvedPlan) namesInKnown() knownNames {
	return knownNames{sync.OnceValue(p.kindsOfKnown), sync.OnceValue(rulesOfKnown), sync.OnceValue(faultsOfKnown)}
}

// check rejects a known finding of a kind that no checker reports, or of a rule or a fault that does not exist.
func (n knownNames) check(entry known.Entry) error {
	for _, field := range []struct {
		key, value, problem, advice string
		valid                       func() []string
	}{
		{
			"kind", entry.Kind, "no finding has the kind",
			"copy it from the output of the finding, or from kind in its verdict.json", n.kinds,
		},
		{"rule", entry.Rule, "there is no rule", "checker rules --list has them", n.rules},
		{"fault", entry.Fault, "there is no fault", "checker faults lists them", n.faults},
		{"cause", entry.Cause, "there is no cause", "ci/regress/README.md lists them", openbugs.Causes},
	} {
		if field.value == "" || slices.Contains(field.valid(), field.value) {
			continue
		}
		if nearest, isNear := mistakes.Nearest(field.value, field.valid()); isNear {
			field.advice = "did you mean " + nearest + "?"
		}
		return fmt.Errorf("%s: %s %q; %s", field.key, field.problem, field.value, field.advice)
	}
	return nil
}

// kindsOfKnown returns what a known finding may have as its kind.
func (p *resolvedPlan) kindsOfKnown() []string {
	return append(verdict.Kinds(lists.Map(p.addedCheckers(""), checkers.Checker.Name)...), known.Outage, known.Any)
}

// rulesOfKnown returns what a known finding may have as its rule.
func rulesOfKnown() []string {
	all := slices.Concat(rules.All, rules.Cells(), rules.DiskErrorScripts(), rules.ExaminationScripts(),
		rules.VariedScripts())
	return lists.Map(all, func(rule rules.Rule) string { return rule.Name })
}

// faultsOfKnown returns what a known finding may have as its fault.
func faultsOfKnown() []string {
	return append(slices.Sorted(maps.Keys(schedule.FaultEffects())), known.NoFault)
}
