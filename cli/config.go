package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-viper/mapstructure/v2"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/spf13/viper"
	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/files"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/platform"
	"github.com/capsize-raft/capsize/internal/base/words"
	"github.com/capsize-raft/capsize/internal/base/yamlfile"
	"github.com/capsize-raft/capsize/internal/plans"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/nemesis/schedule"
)

const envPrefix = "CAPSIZE"

// testVariables are environment variables of the project's tests, not configuration.
var testVariables = []string{
	"CAPSIZE_REQUIRE_DOCKER", "CAPSIZE_SOAK", "CAPSIZE_PICTURES", "CAPSIZE_TEST_LEVEL", "CAPSIZE_TEST_KUBERNETES",
}

// addPlanFlags adds a flag for every key of the plan, with its default. A command passes those that it does not use to
// [refuseAlways].
func addPlanFlags(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.SortFlags = false
	defer completeValues(cmd)
	flags.StringP("config", "c", "", "configuration file (default capsize.yaml or capsize.yml, if it exists)")
	for key, field := range plankey.Values(new(harness.DefaultPlan())) {
		name, usage := key.Name, key.Help
		switch value := field.Interface().(type) {
		case time.Duration:
			flags.Duration(name, value, usage)
		case int:
			flags.Int(name, value, usage)
		case uint64:
			flags.Uint64(name, value, usage)
		case float64:
			flags.Float64(name, value, usage)
		case bool:
			flags.Bool(name, value, usage)
		case *bool:
			flags.Bool(name, false, usage)
		case []string:
			flags.StringSlice(name, value, usage)
		case plans.KnownFindings:
			flags.StringSlice(name, value, usage)
		default:
			flags.String(name, fmt.Sprint(value), usage)
		}
	}
}

// choosingFaults are the commands that choose their own faults, even if the command line was written for Maelstrom.
var choosingFaults = []string{"explore", "simulate", "nightly", "conform"}

// resolve returns a valid plan. Flags override environment variables, which override the configuration file, which
// overrides the defaults. A command passes adjustments if it does not take all that is configured for the others.
func resolve(cmd *cobra.Command, adjustments ...func(*harness.Plan, *sources) error) (harness.Plan, error) {
	plan, from, err := configure(cmd)
	if err != nil {
		return harness.Plan{}, err
	}
	for _, adjust := range adjustments {
		if err := adjust(&plan, from); err != nil {
			return harness.Plan{}, err
		}
	}
	if err := refuseInVirtualTime(cmd, &plan); err != nil {
		return harness.Plan{}, err
	}
	isForMaelstrom := cmd.Root().Annotations[forMaelstrom] != "" && !slices.Contains(choosingFaults, cmd.Name())
	namesFaults := from.set[plankey.Nemesis] || plan.Schedule != "" || plan.UpgradeTo != ""
	if isForMaelstrom && !namesFaults {
		plan.Nemesis = []string{"none"}
		if fromParent() == nil { // otherwise the parent has said it
			fmt.Fprintln(cmd.ErrOrStderr(), "note: no faults are injected, because this is a command line of Maelstrom, "+
				"which injects none by default; --nemesis partition adds partitions")
		}
	}
	if err := harness.Validate(&plan); err != nil {
		return harness.Plan{}, from.withOrigin(err)
	}
	if err := refuseForOtherClusters(cmd, plan.Cluster); err != nil {
		return harness.Plan{}, err
	}
	printWarnings(cmd, &plan)
	// A file may be a saved plan, which lists the default faults although nobody has asked for them.
	if from.origin(plankey.Nemesis) > byFile && cmd.Annotations[requiresFaults] != "" {
		plan.RequireFaults()
	}
	startsNodesHere := !cmd.Flags().Lookup(plankey.Cluster.Name).Hidden && cmd.Name() != "config" && !hasWorkers(cmd)
	if startsNodesHere {
		return plan, checkPlatform(cmd, plan.Cluster)
	}
	return plan, nil
}

// printWarnings prints the warnings about a plan, unless the parent of this process has done so.
func printWarnings(cmd *cobra.Command, plan *harness.Plan) {
	if fromParent() != nil {
		return
	}
	for difference := range strings.Lines(cmd.Root().Annotations[unlikeMaelstrom]) {
		fmt.Fprintln(cmd.ErrOrStderr(), "note: unlike in Maelstrom,", strings.TrimSpace(difference))
	}
	for _, warning := range harness.Warnings(plan) {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s: %s\n", plan.SystemFile, warning)
	}
}

// checkScheduleHas rejects an entry of --nemesis that would not happen, because a schedule replaces that flag.
func checkScheduleHas(plan *harness.Plan) error {
	if plan.Schedule == "" {
		return nil
	}
	written, err := schedule.Load(plan.Schedule)
	if err != nil {
		return &harness.UsageError{Key: "schedule", Value: plan.Schedule, Reason: err.Error()}
	}
	has := func(fault string) bool { return written.Uses(fault) || slices.Contains(written.RandomFaults(), fault) }
	for _, entry := range plan.Nemesis {
		if entry != "none" && !slices.ContainsFunc(schedule.FaultsIn(entry), has) {
			return harness.InvalidValue("nemesis", entry,
				"a fault of "+plan.Schedule+`, because a schedule replaces --nemesis; --schedule "" removes it`)
		}
	}
	return nil
}

// checkPlatform refuses a command whose cluster this operating system cannot start, before anything is built.
func checkPlatform(cmd *cobra.Command, cluster string) error {
	command := append([]string{cmd.Root().Name()}, lists.Map(os.Args[1:], words.Shell)...)
	if refusal := platform.Refusal(runtime.GOOS, cluster, command); refusal != "" {
		return &harness.UsageError{Reason: refusal}
	}
	return nil
}

// configure is resolve without validation, for a command that needs only a few keys of the plan.
func configure(cmd *cobra.Command) (harness.Plan, *sources, error) {
	v := viper.New()
	v.SetEnvPrefix(envPrefix)
	v.SetEnvKeyReplacer(strings.NewReplacer("-", "_"))
	v.AutomaticEnv()
	for _, key := range plankey.All {
		if err := v.BindPFlag(key.Name, cmd.Flags().Lookup(key.Name)); err != nil {
			return harness.Plan{}, nil, fmt.Errorf("bind flag %s: %w", key.Name, err)
		}
	}
	if err := checkEnvironment(); err != nil {
		return harness.Plan{}, nil, err
	}
	file, inFile, err := readConfig(cmd.Flags())
	if err != nil {
		return harness.Plan{}, nil, err
	}
	if err := v.MergeConfigMap(inFile); err != nil {
		return harness.Plan{}, nil, fmt.Errorf("read %s: %w", file, err)
	}
	from := &sources{flags: cmd.Flags(), values: v, file: file, set: plankey.SetOf(v.IsSet)}
	plan, err := decode(v)
	if err != nil {
		return harness.Plan{}, nil, from.withOrigin(err)
	}
	plan = plan.WithGiven(from.set)
	plan.Schedule = files.Resolve(from.dir(plankey.Schedule), plan.Schedule)
	plan.SystemFile = files.Resolve(from.dir(plankey.SystemFile), plan.SystemFile)
	if err := harness.ReadKnownFiles(&plan, from.dir(plankey.Known)); err != nil {
		return harness.Plan{}, nil, from.withOrigin(err)
	}
	// Both keys name the system, so the one with the stronger origin wins. Validate rejects a tie.
	switch system, systemFile := from.origin(plankey.System), from.origin(plankey.SystemFile); {
	case systemFile > system && plan.SystemFile != "":
		plan.System = plankey.SystemOfFile
	case system > systemFile && plan.System != plankey.SystemOfFile:
		plan.SystemFile = ""
	}
	from.applySaved(&plan)
	harness.Relocate(&plan, harness.Directory(filepath.Dir(file)))
	named := plan.System
	readyLimit := plan.ReadyLimit
	harness.ResolveSystem(&plan, from.dir(plankey.System))
	harness.LocateWorkingCopy(&plan, from.dir(plankey.SystemVersion))
	if from.set[plankey.ReadyLimit] { // it overrides the system file, even if it equals the default
		plan.ReadyLimit = readyLimit
	}
	from.systemIsFile = plan.System != named
	if !from.set[plankey.Cluster] && plan.Cluster == harness.DefaultPlan().Cluster {
		plan.Cluster = harness.DefaultCluster(&plan)
	}
	if !from.set[plankey.Workload] && plan.Workload == harness.DefaultPlan().Workload {
		plan.Workload = plan.DefaultWorkload()
	}
	if plan.Cluster == "ssh" && len(plan.Hosts) > 0 {
		plan.Nodes = len(plan.Hosts)
	}
	if cmd.Annotations[staggersFaults] != "" && !from.set[plankey.Stagger] {
		plan.Stagger = len(plan.Nemesis) > 1 && from.namesNewFaults()
	}
	if from.origin(plankey.Nemesis) == byFlag {
		return plan, from, checkScheduleHas(&plan)
	}
	return plan, from, nil
}

// forMaelstrom annotates the root command if the command line was written for Maelstrom.
const forMaelstrom = "for-maelstrom"

// unlikeMaelstrom annotates it with a line for each flag that does something else here.
const unlikeMaelstrom = "unlike-maelstrom"

// requiresFaults annotates a command that must not leave out a fault which the user has asked for.
const requiresFaults = "requires-faults"

// staggersFaults annotates a command in which each fault that the user has named first happens alone.
const staggersFaults = "staggers-faults"

// sources are what the values of a plan were read from.
type sources struct {
	flags        *pflag.FlagSet
	values       *viper.Viper
	set          plankey.Set // the keys that any of them has
	file         string      // the configuration file
	systemIsFile bool        // the key system named the system file
}

// applySaved lets a saved plan keep the meaning that [rundir.LoadPlan] gives it, unless the user has chosen other
// values. It keeps its release only with its own system and program.
func (s *sources) applySaved(plan *harness.Plan) {
	if s.origin(plankey.Nemesis) == byFile && rundir.PredatesRequiredFaults(s.file) {
		plan.OptionalFaults = slices.Clone(plan.Nemesis)
	}
	if _, isSaved := rundir.ProvenanceOf(s.file); !isSaved {
		return
	}
	if s.origin(plankey.ElectionLimit) == byDefault {
		plan.ElectionLimit = plans.NoLimit
	}
	saved, err := rundir.LoadPlan(s.file)
	if err != nil || s.origin(plankey.SystemVersion) > byFile {
		return // After an error, the edited file is read as any other configuration.
	}
	plan.SystemVersion = ""
	if plan.System == saved.System && plan.NodeBinary == saved.NodeBinary {
		plan.SystemVersion = saved.SystemVersion
	}
}

// origin is where a value was set. A greater one overrides a lesser one.
type origin int

const (
	byDefault origin = iota
	byFile
	byVariable
	byFlag
)

func (s *sources) origin(key *plankey.Key) origin {
	switch {
	case s.flags.Changed(key.Name):
		return byFlag
	case os.Getenv(variableOf(key.Name)) != "":
		return byVariable
	case s.values.InConfig(key.Name):
		return byFile
	}
	return byDefault
}

// namesNewFaults reports whether the user has named the faults of a new test. A file that has a seed beside its faults
// describes a certain test, as every saved plan does, so it must keep its steps.
func (s *sources) namesNewFaults() bool {
	from := s.origin(plankey.Nemesis)
	return from > byFile || from == byFile && !s.values.InConfig(plankey.Seed.Name)
}

// dir returns the directory to which the path of a key is relative; "" for the working directory.
func (s *sources) dir(key *plankey.Key) string {
	if s.origin(key) != byFile {
		return ""
	}
	dir := filepath.Dir(s.file)
	if actual, err := filepath.EvalSymlinks(dir); err == nil {
		return actual // the link runs/latest changes when the run starts
	}
	return dir
}

// withOrigin adds to an error the flag, variable or file that has the value.
func (s *sources) withOrigin(err error) error {
	wrong, isUsage := errors.AsType[*harness.UsageError](err)
	if !isUsage || s.flags.Lookup(wrong.Key) == nil {
		return err
	}
	named := *wrong
	if named.Key == "system-file" && s.systemIsFile {
		named.Key = "system"
	}
	from := byFlag
	if key := plankey.Named(named.Key); key != nil {
		from = s.origin(key)
	}
	switch from {
	case byVariable:
		named.Key = variableOf(named.Key)
	case byFile:
		named.Key += " in " + s.file
	default: // also a value that is missing, or a default that does not fit the other values
		named.Key = "--" + named.Key
	}
	return &named
}

// configuredRuns returns the directory for the results: that of the command's flag --runs, or that of checker run.
func configuredRuns(cmd *cobra.Command) (string, error) {
	if cmd.Flags().Changed("runs") {
		return cmd.Flags().GetString("runs")
	}
	run := new(cobra.Command)
	addPlanFlags(run)
	plan, _, err := configure(run)
	return plan.Runs, err
}

// variableOf returns the environment variable for a key.
func variableOf(key string) string {
	return envPrefix + "_" + strings.ToUpper(strings.ReplaceAll(key, "-", "_"))
}

// configFiles are the names of the configuration file in the working directory. Only one of them
// may exist.
var configFiles = []string{"capsize.yaml", "capsize.yml"}

// readConfig returns the path and the values of the configuration file, which is named by --config or CAPSIZE_CONFIG,
// or is one of configFiles.
func readConfig(flags *pflag.FlagSet) (path string, values map[string]any, err error) {
	path, _ = flags.GetString("config")
	path = cmp.Or(path, os.Getenv(envPrefix+"_CONFIG"))
	if path == "" {
		existing := slices.DeleteFunc(slices.Clone(configFiles), func(name string) bool {
			_, err := os.Stat(name)
			return errors.Is(err, os.ErrNotExist)
		})
		switch len(existing) {
		case 0:
			return configFiles[0], nil, nil
		case 1:
			path = existing[0]
		default:
			return "", nil, &harness.UsageError{
				Reason: strings.Join(existing, " and ") + " exist: remove one, or select one with --config",
			}
		}
	}
	data, err := yamlfile.Read(path)
	if err != nil {
		return "", nil, harness.InvalidValue("--config", path, "a readable YAML file: "+err.Error())
	}
	values, err = decodeConfig(data)
	if err != nil {
		return "", nil, harness.InvalidValue("--config", path, "a YAML file with a value for each key: "+err.Error())
	}
	delete(values, rundir.ProvenanceKey)
	for key := range values {
		if plankey.Named(key) == nil {
			return "", nil, unknown(fmt.Sprintf("%s: unknown key %q", path, key), key, sortedKeys())
		}
	}
	return path, values, nil
}

// checkEnvironment rejects unknown variables that begin with CAPSIZE_, so that a typing mistake
// cannot silently change the test.
func checkEnvironment() error {
	for _, entry := range os.Environ() {
		name, _, _ := strings.Cut(entry, "=")
		rest, found := strings.CutPrefix(name, envPrefix+"_")
		if !found || rest == "CONFIG" || name == notifyVariable || slices.Contains(testVariables, name) {
			continue
		}
		key := strings.ReplaceAll(strings.ToLower(rest), "_", "-")
		if plankey.Named(key) == nil {
			variables := lists.Map(append([]string{"config"}, sortedKeys()...), variableOf)
			return unknown("unknown environment variable "+name, name, variables)
		}
	}
	return nil
}

func sortedKeys() []string { return slices.Sorted(slices.Values(plankey.Names(plankey.All...))) }

// unknown adds to a message the name that was probably meant, or all names.
func unknown(message, name string, known []string) error {
	suggestion := cmp.Or(suggest(name, known), "; want one of "+strings.Join(known, ", "))
	return &harness.UsageError{Reason: message + suggestion}
}

// decode converts the values of viper to a plan.
func decode(v *viper.Viper) (plan harness.Plan, err error) {
	err = v.Unmarshal(&plan, func(c *mapstructure.DecoderConfig) {
		c.TagName = "yaml"
		c.SquashTagOption = "inline"
		c.WeaklyTypedInput = false
		c.DecodeHook = mapstructure.ComposeDecodeHookFunc(asInFlag, mapstructure.StringToTimeDurationHookFunc(),
			mapstructure.TextUnmarshallerHookFunc(), mapstructure.StringToBoolHookFunc(),
			mapstructure.StringToFloat64HookFunc())
	})
	if wrong, ok := errors.AsType[*mapstructure.DecodeError](err); ok {
		for key, field := range plankey.Values(&plan) {
			if key.Name == wrong.Name() {
				return plan, harness.InvalidValue(key.Name, v.Get(key.Name), wanted(field.Interface()))
			}
		}
	}
	if !v.IsSet(plankey.RequireComplete.Name) {
		plan.RequireComplete = nil // The default differs from every value that the flag can have.
	}
	return plan, err
}

// asInFlag is the first hook of the decoder. It passes a single value on as its text, so that `time-limit: 30` and
// `nodes: 1.5` in a file are refused like the flags, instead of being 30 nanoseconds and one node.
func asInFlag(_, target reflect.Type, value any) (any, error) {
	text := strings.TrimSpace(fmt.Sprint(value))
	switch target {
	case reflect.TypeFor[harness.Plan]():
		return value, nil
	case reflect.TypeFor[int](): // The library's hooks would read 010 as an octal number.
		return strconv.Atoi(text)
	case reflect.TypeFor[uint64]():
		return strconv.ParseUint(text, 10, 64)
	case reflect.TypeFor[[]string]():
		return parseList(value)
	case reflect.TypeFor[plans.KnownFindings]():
		var node yaml.Node
		var known plans.KnownFindings
		err := cmp.Or(node.Encode(value), node.Decode(&known))
		return known, err
	}
	return text, nil
}

func parseList(raw any) ([]string, error) {
	var items []string
	switch raw := raw.(type) {
	case []string:
		items = raw
	case []any:
		items = lists.Map(raw, func(item any) string { return fmt.Sprint(item) })
	case string:
		items = strings.Split(raw, ",")
	case nil:
	default:
		return nil, fmt.Errorf("%v is not a list", raw)
	}
	list := make([]string, 0, len(items))
	for _, item := range items {
		if item = strings.TrimSpace(item); item != "" {
			list = append(list, item)
		}
	}
	return list, nil
}

// wanted describes the values of a type.
func wanted(target any) string {
	switch target.(type) {
	case time.Duration:
		return "a duration with a unit, such as 500ms, 30s or 2m"
	case int, uint64:
		return "an integer"
	case float64:
		return "a number"
	case bool, *bool:
		return "true or false"
	case harness.Bytes:
		return "a size with a unit, such as 512MiB or 2GiB"
	case []string:
		return "a list, separated by commas"
	case plans.KnownFindings:
		return "a list of the word shipped, files, and entries such as {kind: crash, match: PATTERN}"
	default:
		return "a string"
	}
}

func newConfig() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "config",
		Short: "Print the configuration of a run",
		Long: `Print the configuration that "checker run" would use, as YAML for --config.
Flags override CAPSIZE_* environment variables, which override capsize.yaml,
which overrides the defaults.`,
		Args: cobra.NoArgs, Annotations: map[string]string{staggersFaults: "true", takesAnyCluster: "true"},
		RunE: func(cmd *cobra.Command, _ []string) error {
			plan, err := resolve(cmd)
			if err != nil {
				return err
			}
			if err := harness.ReferToSecrets(&plan); err != nil {
				return &harness.UsageError{Reason: err.Error()}
			}
			data, err := yaml.Marshal(plan)
			if err != nil {
				return fmt.Errorf("print the configuration: %w", err)
			}
			_, err = cmd.OutOrStdout().Write(data)
			return err
		},
	}
	addPlanFlags(cmd)
	return cmd
}
