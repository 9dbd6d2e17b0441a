package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/plans/plankey"
	"github.com/capsize-raft/capsize/nemesis/schedule"
	"github.com/capsize-raft/capsize/reports"
)

func newDoctor(status *harness.Status) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Test whether a run works here, and list the supported faults",
		Long: `Start a cluster and the system, list the faults that the cluster supports, with
the mechanism behind each, and remove the cluster. It starts at most three
containers or pods. With --cluster ssh a preflight first reports what each host
lacks. It accepts all flags of "checker run".

Exit status: 0 a run with these flags works, 2 a fault that you named is not
supported (or no fault at all is supported), 3 the run does not work. The last
line says why.`,
		Args: cobra.NoArgs, Annotations: map[string]string{requiresFaults: "true"},
		RunE: func(cmd *cobra.Command, _ []string) error {
			plan, err := resolve(cmd)
			if err != nil {
				return err
			}
			survey, err := harnessDoctor(cmd.Context(), plan, progressTo(cmd, cmd.ErrOrStderr()))
			if survey == nil {
				return err
			}
			faults := survey.All()
			if wantsJSON(cmd) {
				err = errors.Join(err, printJSON(cmd.OutOrStdout(), "the faults", faults))
			} else {
				err = errors.Join(err, writeSupport(cmd.OutOrStdout(), plan.Cluster, faults))
			}
			if err != nil {
				return err
			}
			fit, err := harness.FitOf(&plan, survey)
			if err != nil {
				return err
			}
			if fit.Faultless || len(fit.Refused) > 0 {
				*status = harness.StatusUnknown
			}
			if !wantsJSON(cmd) {
				return printWrapped(cmd.OutOrStdout(), conclusion(fit)+"\n")
			}
			return nil
		},
	}
	addJSONFlag(cmd, "print as JSON")
	addQuietFlag(cmd)
	addPlanFlags(cmd)
	groups := plankey.In(plankey.SystemGroup, plankey.ClusterGroup, plankey.FaultGroup)
	showOnly(cmd, append(groups, plankey.Workload, plankey.TimeLimit)...)
	return cmd
}

// conclusion describes a run with the plan on this cluster.
func conclusion(fit harness.Fit) string {
	without := strings.Join(fit.Without, "\n  ")
	switch {
	case len(fit.Refused) > 0:
		return "A run with these flags does not start, because a fault that was asked for cannot happen:\n  " +
			strings.Join(fit.Refused, "\n  ")
	case fit.Faultless:
		return "A run with these flags works, but without faults. Not supported:\n  " + without
	case len(fit.Without) > 0:
		return "A run with these flags works. It skips faults that are not supported:\n  " + without
	}
	return "A run with these flags works."
}

func writeSupport(out io.Writer, cluster string, faults []schedule.FaultSupport) error {
	supported := 0
	rows := [][]string{{"FAULT", "PARAMETERS", "WORKS", "HOW, OR WHY NOT"}}
	for _, f := range faults {
		answer, how := "yes", cmp.Or(f.How, "signals of the parent process")
		if !f.Works {
			answer, how = "no", string(f.Lack)+": "+f.Why
		} else {
			supported++
		}
		rows = append(rows, []string{f.Fault, f.With, answer, how})
	}
	total := fmt.Sprintf("\n%d of %d are supported on this %s cluster\n", supported, len(faults), cluster)
	return printWrapped(out, reports.Table(rows)+total)
}
