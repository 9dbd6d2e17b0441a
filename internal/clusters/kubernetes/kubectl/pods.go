package kubectl

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Pod is what Capsize reads of a pod.
type Pod struct {
	Metadata struct {
		Name, DeletionTimestamp string
		Labels, Annotations     map[string]string
	}
	Status struct {
		Phase, Reason, Message, PodIP            string
		Conditions                               []struct{ Type, Status, Reason, Message string }
		InitContainerStatuses, ContainerStatuses []containerStatus
	}
}

type containerStatus struct {
	Name, Image string
	State       struct {
		Running    *struct{}
		Waiting    *struct{ Reason, Message string }
		Terminated *struct {
			ExitCode        int
			Reason, Message string
		}
	}
}

// Pods returns the pods that match a label selector.
func (c Client) Pods(ctx context.Context, selector string) ([]Pod, error) {
	var list struct{ Items []Pod }
	err := c.Get(ctx, &list, "pods", "--selector="+selector)
	return list.Items, err
}

func (p Pod) containers() []containerStatus {
	return slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses)
}

// Runs reports whether a container or an init container is running.
func (p Pod) Runs(container string) bool {
	return slices.ContainsFunc(p.containers(), func(c containerStatus) bool {
		return c.Name == container && c.State.Running != nil
	})
}

// lostError reports that a pod has failed, was evicted or is being deleted.
type lostError struct{ Pod, Why string }

func (e *lostError) Error() string { return "pod " + e.Pod + " " + e.Why }

// ImageError reports that a pod cannot start because the cluster cannot get an image.
type ImageError struct{ Image, Why string }

func (e *ImageError) Error() string {
	return fmt.Sprintf("the cluster cannot get the image %s (%s): push it to a registry that the cluster reads, or "+
		"load it into the cluster's machines", e.Image, e.Why)
}

// missingImage matches the errors of a pull that the next attempt would get too.
var missingImage = regexp.MustCompile(`(?i)not found|manifest unknown|no match for platform|no such host|` +
	`denied|unauthorized|forbidden|no basic auth`)

// failsToPull reports whether the last pull of the image has failed. The kubelet tries again.
func (c containerStatus) failsToPull() bool {
	waiting := c.State.Waiting
	return waiting != nil && (waiting.Reason == "ErrImagePull" || waiting.Reason == "ImagePullBackOff")
}

// lacksImage reports whether waiting for the image cannot help. It can after most failures, such as the kubelet's "pull
// QPS exceeded" and a registry's status 429.
func (c containerStatus) lacksImage() bool {
	waiting := c.State.Waiting
	if c.failsToPull() {
		return missingImage.MatchString(strings.ReplaceAll(waiting.Message, c.Image, ""))
	}
	return waiting != nil && (waiting.Reason == "ErrImageNeverPull" || waiting.Reason == "InvalidImageName")
}

// Err returns why the pod is lost, or an [ImageError], or nil for a pod that is starting, runs or has succeeded.
func (p Pod) Err() error {
	lost := func(format string, args ...any) error {
		return &lostError{p.Metadata.Name, strings.TrimRight(fmt.Sprintf(format, args...), ": \n")}
	}
	for _, condition := range p.Status.Conditions {
		if condition.Type == "DisruptionTarget" && condition.Status == "True" {
			return lost("was evicted (%s): %s", condition.Reason, condition.Message)
		}
	}
	if p.Metadata.DeletionTimestamp != "" {
		return lost("was deleted")
	}
	if p.Status.Phase == "Failed" && p.Status.Reason != "" {
		return lost("has failed (%s): %s", p.Status.Reason, p.Status.Message)
	}
	for _, c := range p.containers() {
		switch waiting, end := c.State.Waiting, c.State.Terminated; {
		case c.lacksImage():
			return &ImageError{c.Image, cmp.Or(waiting.Message, waiting.Reason)}
		case waiting != nil && strings.HasPrefix(waiting.Reason, "CreateContainer"):
			return lost("cannot start its container %s: %s", c.Name, waiting.Message)
		case end != nil && end.ExitCode != 0:
			return lost("lost its container %s, which exited with status %d (%s): %s", c.Name, end.ExitCode, end.Reason,
				end.Message)
		}
	}
	return nil
}

// State describes a pod without an Err: "Pending: 0/3 nodes are available".
func (p Pod) State() string {
	for _, c := range p.containers() {
		if c.failsToPull() {
			return fmt.Sprintf("%s: it waits for the image %s (%s)", p.Status.Phase, c.Image, c.State.Waiting.Message)
		}
	}
	for _, condition := range p.Status.Conditions {
		if condition.Status == "False" && condition.Message != "" {
			return p.Status.Phase + ": " + condition.Message
		}
	}
	return p.Status.Phase
}
