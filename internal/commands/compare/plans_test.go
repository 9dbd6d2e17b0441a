package compare

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/lists"
)

func optionsFor(systems ...string) Options {
	return Options{Systems: systems, Plan: harness.DefaultPlan(), Repeat: 1}
}

func TestEachPlanBeginsWithAWorkloadThatItsSystemSupports(t *testing.T) {
	o := optionsFor("raftnode", "etcd-raft")
	o.Workloads = []string{"bank", "register"}
	plans, err := o.Plans()
	if err != nil {
		t.Fatal(err)
	}
	got := lists.Map(plans, func(plan harness.Plan) string { return plan.Workload })
	if want := []string{"bank", "register"}; !slices.Equal(got, want) {
		t.Errorf("the plans have the workloads %q, want %q", got, want)
	}
}

func TestWrongOptionsAreRefusedBeforeAnyRun(t *testing.T) {
	for name, test := range map[string]struct {
		workloads, rules []string
		want             string
	}{
		"a system without any workload": {workloads: []string{"bank"}, want: "etcd-raft: "},
		"a misspelled workload":         {workloads: []string{"register", "bnak"}, want: `"bnak"`},
		"a misspelled rule":             {rules: []string{"read"}, want: `did you mean "reads"`},
	} {
		t.Run(name, func(t *testing.T) {
			o := optionsFor("raftnode", "etcd-raft")
			o.Workloads, o.Rules = test.workloads, test.rules
			_, err := o.Plans()
			if _, isUsage := errors.AsType[*harness.UsageError](err); !isUsage || !strings.Contains(err.Error(), test.want) {
				t.Errorf("Plans returned the error %v, want a usage error with %q", err, test.want)
			}
		})
	}
}

func TestColumnsHaveShortAndDistinctNames(t *testing.T) {
	o := optionsFor("etcd", "etcd", "etcd@v3.5.2", "etcd=/opt/new/server", "etcd-raft@/src/raft", "a/b/mine@2.yaml")
	got := shortNames(lists.Map(o.Systems, o.planOf))
	want := []string{"etcd", "etcd (2)", "etcd@v3.5.2", "etcd=server", "etcd-raft@raft", "mine@2"}
	if !slices.Equal(got, want) {
		t.Errorf("the columns are named %q, want %q", got, want)
	}
}

func TestTheSettingsIncludeTheDefaultsThatAreTurnedOn(t *testing.T) {
	o := optionsFor()
	o.Plan.Settings = []string{"election-timeout=100ms"}
	got := settingsOf(o.planOf("hashicorp-raft"))
	if !slices.Contains(got, "election-timeout=100ms") || !slices.Contains(got, "pre-vote=true") {
		t.Errorf("the settings are %q, want the user's election timeout and the default pre-vote=true", got)
	}
	if slices.Contains(got, "election-timeout=1s") || slices.Contains(got, "graceful-stop=false") {
		t.Errorf("the settings are %q, want neither a replaced default nor one that is turned off", got)
	}
}

func TestAColumnHasTheNameFromItsSystemFile(t *testing.T) {
	o := optionsFor()
	for _, name := range []string{"alpha", "beta", "beta"} {
		path := filepath.Join(t.TempDir(), "system.yaml")
		text := "name: " + name + "\nports: {client: {number: 1}}\nstart: [node]\nclient: {program: [client]}\n"
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		o.Systems = append(o.Systems, path)
	}
	got := shortNames(lists.Map(o.Systems, o.planOf))
	if want := []string{"alpha", "beta", "beta (2)"}; !slices.Equal(got, want) {
		t.Errorf("the columns are named %q, want %q", got, want)
	}
}
