package kubernetes

import (
	"context"

	"github.com/capsize-raft/capsize/internal/clusters/kubernetes/kubectl"
	"github.com/capsize-raft/capsize/internal/clusters/remains"
)

// Clean removes the Jobs and pods of runs whose checker on this machine has ended, without waiting until they expire,
// and returns the names of the Jobs. With force it removes those of all runs in the namespace.
func Clean(ctx context.Context, client kubectl.Client, force bool) (removed []string, err error) {
	var jobs struct{ Items []kubectl.Pod } // the metadata is the same
	if err := client.Get(ctx, &jobs, "jobs", "--selector="+kubectl.LabelOurs+"=true"); err != nil {
		return nil, err
	}
	gone := make(map[string]bool) // by run
	for _, job := range jobs.Items {
		if !force && remains.OwnerMayBeAlive(job.Metadata.Annotations[kubectl.AnnotationChecker]) {
			continue
		}
		if run := job.Metadata.Labels[kubectl.LabelRun]; !gone[run] {
			if err := client.Delete(ctx, kinds, kubectl.Selector(run)); err != nil {
				return removed, err
			}
			gone[run] = true
		}
		removed = append(removed, "job/"+job.Metadata.Name)
	}
	return removed, nil
}
