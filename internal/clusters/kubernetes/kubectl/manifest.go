package kubectl

import (
	"strings"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/clusters/remains"
)

// Object is a manifest or a part of one. It is encoded as JSON or YAML, so text in it stays text.
type Object = map[string]any

// The labels and the annotation of everything that Capsize creates.
const (
	LabelOurs         = "capsize"
	LabelRun          = "capsize.run"
	AnnotationChecker = "capsize.checker" // the process that created it: see remains.Owner
)

// User is the ID of the user and of the group in restricted containers.
const User = 65532

// Labels returns the labels of the objects of a run, whose ID must be a valid value of a label.
func Labels(run string) Object { return Object{LabelOurs: "true", LabelRun: run} }

// Selector returns the label selector for the objects of a run.
func Selector(run string) string { return LabelOurs + "=true," + LabelRun + "=" + run }

// Metadata returns the metadata of an object that checker clean removes after this process has ended.
func Metadata(name, run string) Object {
	return Object{"name": name, "labels": Labels(run), "annotations": Object{AnnotationChecker: remains.Owner()}}
}

// Template returns the template of a Job's pods, and adds to its labels. It turns off the sidecars of Istio and
// Linkerd, which would keep a Job from completing, and would stand between the nodes.
func Template(labels, spec Object) Object {
	labels["sidecar.istio.io/inject"] = "false"
	annotations := Object{"linkerd.io/inject": "disabled"}
	return Object{"metadata": Object{"labels": labels, "annotations": annotations}, "spec": spec}
}

// Restricted returns the security context of a container that the Pod Security Standard "restricted" admits.
func Restricted() Object {
	return Object{
		"runAsNonRoot": true, "runAsUser": User, "runAsGroup": User, "allowPrivilegeEscalation": false,
		"capabilities": Object{"drop": []string{"ALL"}}, "seccompProfile": Object{"type": "RuntimeDefault"},
	}
}

// literal protects the command of a container from the kubelet, which expands $(NAME) and $$ in it.
func literal(argv ...string) []string {
	return lists.Map(argv, func(word string) string { return strings.ReplaceAll(word, "$", "$$") })
}

// Container returns a restricted container that runs a command and mounts the [Volume].
func Container(name, image string, argv ...string) Object {
	pull := "IfNotPresent"
	if image == localImage {
		pull = "Never"
	}
	return Object{
		"name": name, "image": image, "imagePullPolicy": pull, "command": literal(argv...),
		"securityContext": Restricted(), "terminationMessagePolicy": "FallbackToLogsOnError",
		"volumeMounts": []Object{{"name": volumeName, "mountPath": Dir}},
	}
}
