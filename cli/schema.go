package cli

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/checkers/consistency"
	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/commands/nightly"
	"github.com/capsize-raft/capsize/internal/commands/regress"
	"github.com/capsize-raft/capsize/internal/commands/schema"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/systems/command"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

// fileTypes are the types into which the kinds of YAML files are decoded.
var fileTypes = map[string]reflect.Type{
	"system":    reflect.TypeFor[command.Spec](),
	"plan":      reflect.TypeFor[harness.Plan](),
	"schedule":  reflect.TypeFor[schedule.Schedule](),
	"matrix":    reflect.TypeFor[nightly.Matrix](),
	"known-bug": reflect.TypeFor[regress.Case](),
}

func newSchema() *cobra.Command {
	kinds := slices.Sorted(maps.Keys(fileTypes))
	return &cobra.Command{
		Use:   "schema KIND",
		Short: "Print the JSON Schema of a kind of YAML file, for editors",
		Long: `Print a JSON Schema, with which an editor completes, explains and checks a file.
KIND is system, plan (capsize.yaml), schedule, matrix or known-bug. Save the
schema, and name it in the first line of the file, as checker init does:

  checker schema plan > plan.schema.json
  # yaml-language-server: $schema=plan.schema.json

Save it again after an upgrade of Capsize. A schema checks keys and the types of
values. The rules that relate one key to another are checked by a run.`,
		Args:      cobra.MaximumNArgs(1),
		ValidArgs: kinds,
		RunE: func(cmd *cobra.Command, args []string) error {
			kind := strings.Join(args, "")
			if fileTypes[kind] == nil {
				return harness.InvalidValue("KIND", kind, "one of "+strings.Join(kinds, ", "))
			}
			_, err := cmd.OutOrStdout().Write(schemaOf(kind))
			return err
		},
	}
}

// schemaOf returns the schema of one of the fileTypes as JSON.
func schemaOf(kind string) []byte {
	data, _ := json.MarshalIndent(fileSchema(kind), "", "  ") // only strings, numbers and booleans
	return append(data, '\n')
}

// fileSchema returns the schema of one of the fileTypes.
func fileSchema(kind string) *schema.Schema {
	s := schema.For(fileTypes[kind], "A "+kind+" file of Capsize", schema.Refinements{
		"command.Spec":    refineSystem,
		"command.Request": withKeep,
		"command.Release": withEnv,
		"plans.Plan":      refinePlan,
		"schedule.Step":   refineStep,
		"nightly.Matrix":  withPlan,
		"nightly.entry":   refineEntry,
	})
	if kind == "system" {
		s.Type = []string{"object"}
		s.Required = []string{"name", "ports", "client"}
		s.AnyOf = []*schema.Schema{{Required: []string{"start"}}, {Required: []string{"image"}}}
	}
	return s
}

// valueOf returns the schema of a value of a plan's key. The lists of other keys are only examples: a system may be a
// file, for instance.
func valueOf(key string) *schema.Schema {
	switch key {
	case "cluster", "workload", "load":
		return schema.Text(values(plankey.Named(key))...)
	}
	s := schema.Text()
	s.Examples = values(plankey.Named(key))
	return s
}

// listOf returns the schema of a list, which may also be written with commas in one string.
func listOf(item *schema.Schema) *schema.Schema {
	return &schema.Schema{Type: []string{"array", "string", "null"}, Items: item, Examples: item.Examples}
}

func refinePlan(s *schema.Schema, of func(reflect.Type) *schema.Schema) {
	for key, value := range s.Properties {
		if value.Items != nil && value.Items.Ref == "" {
			*value = *listOf(valueOf(key))
		} else if values(plankey.Named(key)) != nil {
			*value = *valueOf(key)
		}
		value.Description = plankey.Named(key).Help
	}
	item := &schema.Schema{AnyOf: []*schema.Schema{{Type: []string{"string"}}, of(reflect.TypeFor[command.Known]())}}
	s.Properties[plankey.Known.Name].Items = item
	s.Properties[rundir.ProvenanceKey] = &schema.Schema{Description: "Capsize notes here where a saved plan comes from."}
}

// withEnv allows a map in the key env, which becomes a list before it is decoded.
func withEnv(s *schema.Schema, _ func(reflect.Type) *schema.Schema) {
	env := s.Properties["env"]
	env.Type = append(env.Type, "object")
	env.AdditionalProperties = schema.Text()
}

// refineSystem also allows a single consistency model instead of a list, and the name of a file as the model.
func refineSystem(s *schema.Schema, of func(reflect.Type) *schema.Schema) {
	withEnv(s, of)
	models := s.Properties["consistency"]
	models.Type = append(models.Type, "string")
	models.Examples = consistency.Names()
	model := s.Properties["model"]
	*model = schema.Schema{Description: model.Description, Type: []string{"string", "object"}}
}

// withKeep adds the key of the request that acquires a plain lock.
func withKeep(s *schema.Schema, of func(reflect.Type) *schema.Schema) {
	s.Properties["keep"] = of(reflect.TypeFor[map[string]string]())
	s.Properties["keep"].Description = "`keep` selects values for `release` and `renew`, " +
		"only in `acquire` of `plain-lock`."
}

// refineStep allows the parameters of the step's fault.
func refineStep(s *schema.Schema, _ func(reflect.Type) *schema.Schema) {
	s.Required = []string{"fault"}
	s.Properties["fault"].Enum = schema.Text(schedule.FaultNames()...).Enum
	s.Properties["target"].Examples = schedule.Roles
	for _, name := range schedule.FaultNames() {
		fault, _ := schedule.Named(name)
		params := make(map[string]*schema.Schema)
		for _, p := range fault.About().Params {
			params[p.Name] = schema.Text(p.Allowed...)
			params[p.Name].Description = p.Meaning + ": " + p.Values()
		}
		s.AllOf = append(s.AllOf, &schema.Schema{
			If:   &schema.Schema{Properties: map[string]*schema.Schema{"fault": schema.Text(name)}, Required: s.Required},
			Then: &schema.Schema{Properties: map[string]*schema.Schema{"params": schema.Object(params)}},
		})
	}
}

// withPlan describes the key plan, which a matrix decodes later.
func withPlan(s *schema.Schema, of func(reflect.Type) *schema.Schema) {
	s.Properties["plan"].Ref = of(fileTypes["plan"]).Ref
}

func refineEntry(s *schema.Schema, of func(reflect.Type) *schema.Schema) {
	withPlan(s, of)
	for _, key := range []string{"system", "workload", "cluster"} {
		s.Properties[key+"s"].Items = valueOf(key)
	}
	s.Properties["faults"].Items = listOf(valueOf("nemesis"))
}
