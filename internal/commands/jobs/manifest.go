package jobs

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"math"
	"runtime"
	"slices"
	"time"

	"go.yaml.in/yaml/v4"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/clusters/kubernetes/kubectl"
	"github.com/capsize-raft/capsize/internal/virtual"
)

type object = kubectl.Object

const (
	container  = "worker"
	account    = "capsize"      // the service account of docs/examples/kubernetes-role.yaml
	secretName = "capsize"      // of the Secret that the user creates for printed manifests
	imageDir   = "/opt/capsize" // where an image has the files that a ConfigMap cannot have

	ownDir   = "$(JOB_NAME)/$(" + podVariable + ")" // of the results, in case the user chooses a shared volume
	keepLogs = 7 * 24 * time.Hour                   // after the end of a Job that no checker follows
)

// spec returns the specification of the Job, and the parts of it that its callers complete.
func (j *Job) spec(name, image, checker string, control object) (job, pod, worker object) {
	variable := func(name, field string) object {
		return object{"name": name, "valueFrom": object{"fieldRef": object{"fieldPath": field}}}
	}
	worker = kubectl.Container(container, image, checker, Command, "run", kubectl.Dir)
	worker["env"] = []object{
		variable(podVariable, "metadata.name"), variable("JOB_NAME", "metadata.labels['batch.kubernetes.io/job-name']"),
		{"name": "GOMAXPROCS", "value": fmt.Sprint(math.Ceil(j.CPUs))},
	}
	// There is no limit unless a quota demands one, because a throttled node misses its timeouts.
	worker["resources"] = object{"requests": j.size().Requests}
	worker["volumeMounts"] = append(worker["volumeMounts"].([]object),
		object{"name": controlDir, "mountPath": kubectl.Dir + "/" + controlDir},
		object{"name": runsDir, "mountPath": kubectl.Dir + "/" + runsDir, "subPathExpr": ownDir})
	control["name"] = controlDir
	pod = object{
		"restartPolicy": "Never", "terminationGracePeriodSeconds": 10, "automountServiceAccountToken": false,
		"enableServiceLinks": false, "nodeSelector": object{"kubernetes.io/os": "linux"},
		"securityContext":       object{"fsGroup": kubectl.User},
		"containers":            []object{worker},
		"volumes":               []object{kubectl.Volume(), control, {"name": runsDir, "emptyDir": object{}}},
		"shareProcessNamespace": true, // so the first process of the pod reaps orphans, and the worker gets all signals
	}
	if j.Task.Env[virtual.BuiltVariable] != "" { // a simulator is only built for this machine
		pod["nodeSelector"].(object)["kubernetes.io/arch"] = runtime.GOARCH
	}
	if j.makesPods {
		pod["serviceAccountName"] = account
		pod["automountServiceAccountToken"] = true
	}
	return object{
		"completionMode": "Indexed", "completions": j.Task.Workers, "parallelism": j.Task.Workers,
		"backoffLimitPerIndex": maxAttempts - 1,
		"template":             kubectl.Template(kubectl.Labels(name), pod),
	}, pod, worker
}

// size returns the resources of a worker. Its limits leave room for the peaks of a worker with a small request.
func (j *Job) size() kubectl.Size {
	resources := func(cpus float64) map[string]string {
		return map[string]string{"cpu": fmt.Sprintf("%.0fm", 1000*cpus), "memory": fmt.Sprintf("%.0fMi", 1024*cpus)}
	}
	return kubectl.Size{Requests: resources(j.CPUs), Limits: resources(max(1, 2*j.CPUs))}
}

// attachedJob returns the Job of [Job.Run]. It says nothing about the task, which may have secrets, and which stays in
// the memory of the pods.
func (j *Job) attachedJob(name, image string, policy kubectl.Policy) object {
	job, pod, worker := j.spec(name, image, kubectl.Checker, object{"emptyDir": object{"medium": "Memory"}})
	loader := kubectl.Loader(image, time.Hour) // the lease ends it earlier
	loader["resources"] = worker["resources"]
	pod["initContainers"] = []object{loader}
	policy.Apply(job["template"].(object), j.size())
	job["activeDeadlineSeconds"] = int(lease.Seconds())
	job["ttlSecondsAfterFinished"] = 0
	return object{"apiVersion": "batch/v1", "kind": "Job", "metadata": kubectl.Metadata(name, name), "spec": job}
}

// Print writes a ConfigMap with the task, and a Job or, with a schedule, a CronJob. Their workers print their results,
// and Kubernetes stops them at the first finding or after the timeout. The variables come from a Secret.
func (j *Job) Print(out io.Writer, schedule string, timeout time.Duration, variables ...string) error {
	if err := j.fitConfigMap(); err != nil {
		return err
	}
	named, err := j.namedFiles()
	if err != nil {
		return err
	}
	inputs, err := j.inputs(named)
	if err != nil {
		return err
	}
	digest := sha256.Sum256(slices.Concat(inputs[taskFile], inputs[filesFile]))
	name := fmt.Sprintf("capsize-%s-%.4x", j.Task.Args[0], digest)
	metadata := object{"name": name, "labels": kubectl.Labels(name)}
	if j.Client.Namespace != "" {
		metadata["namespace"] = j.Client.Namespace
	}
	job, _, worker := j.spec(name, j.Image, "checker", object{"configMap": object{"name": name}})
	fmt.Fprintf(out, "# For kubectl create -f. The image %q (--image) must have checker in its PATH.\n", j.Image)
	if j.makesPods {
		fmt.Fprintf(out, "# It must have kubectl too, and the namespace needs the service account %s.\n", account)
	}
	for _, path := range slices.Sorted(maps.Keys(j.files)) {
		if !slices.Contains(j.Task.InImage, path) {
			fmt.Fprintf(out, "# The ConfigMap has a copy of %q.\n", path)
		}
	}
	for _, path := range j.Task.InImage {
		fmt.Fprintf(out, "# The image must have a copy of %q at %q.\n", path, imageDir+path)
	}
	for _, variable := range append(slices.Sorted(maps.Keys(j.secrets)), variables...) {
		fmt.Fprintf(out, "# The Secret %s must have the key %q.\n", secretName, variable)
		worker["env"] = append(worker["env"].([]object), object{
			"name": variable, "valueFrom": object{"secretKeyRef": object{"name": secretName, "key": variable}},
		})
	}
	job["podFailurePolicy"] = j.failurePolicy()
	job["activeDeadlineSeconds"] = int(timeout.Seconds())
	job["ttlSecondsAfterFinished"] = int(keepLogs.Seconds())
	manifest := object{"apiVersion": "batch/v1", "kind": "Job", "metadata": metadata, "spec": job}
	if schedule != "" {
		manifest["kind"] = "CronJob"
		manifest["spec"] = object{
			"schedule": schedule, "concurrencyPolicy": "Forbid", "failedJobsHistoryLimit": 7,
			"jobTemplate": object{"metadata": object{"labels": kubectl.Labels(name)}, "spec": job},
		}
	}
	configMap := object{
		"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": object{taskFile: string(inputs[taskFile])},
		"binaryData": object{filesFile: base64.StdEncoding.EncodeToString(inputs[filesFile])},
	}
	encoder := yaml.NewEncoder(out)
	encoder.SetIndent(2)
	for _, document := range []object{configMap, manifest} {
		if err := encoder.Encode(document); err != nil {
			return fmt.Errorf("print the manifests: %w", err)
		}
	}
	return nil
}

// failurePolicy keeps Kubernetes from retrying a verdict, because the next attempt could miss the violation.
func (j *Job) failurePolicy() object {
	rule := func(action string, statuses ...harness.Status) object {
		return object{"action": action, "onExitCodes": object{"operator": "In", "values": statuses}}
	}
	onViolation := "FailJob"
	if j.Task.Collect {
		onViolation = "FailIndex"
	}
	return object{"rules": []object{
		rule(onViolation, harness.StatusInvalid), rule("FailIndex", harness.StatusUnknown, harness.StatusUsage),
	}}
}
