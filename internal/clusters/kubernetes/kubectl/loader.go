package kubectl

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/clusters"
)

// No registry has the user's own build of the checker, so an init container receives it through kubectl exec, and puts
// it into a volume of the pod. That container needs only an image with a shell, and the others need nothing.
const (
	Dir        = "/capsize"       // where containers mount the Volume
	Checker    = Dir + "/checker" // the program that Load has copied
	LoaderName = "load"           // the init container

	volumeName = "capsize"
)

const (
	localImage  = "capsize-node:1" // the default of --image, which no registry has
	publicImage = "debian:bookworm-slim"
)

// WithImage calls start with the value of --image. If that is the default and start returns an [ImageError] for it,
// WithImage calls start again with the public image on which the default is based.
func WithImage(image string, start func(image string) error) error {
	err := start(image)
	if missing, ok := errors.AsType[*ImageError](err); ok && image == localImage &&
		strings.HasSuffix(missing.Image, localImage) {
		return start(publicImage)
	}
	return err
}

// Volume returns the volume of a pod that its containers mount at [Dir].
func Volume() Object { return Object{"name": volumeName, "emptyDir": Object{}} }

// The loader only counts the time in which no copy is in progress. Each step of the loop takes a fifth of a second.
const (
	waitScript = `cd "$1" || exit; left=$(($2 * 5))
until [ -e checker ]; do
  [ -e checker.part ] || left=$((left - 1))
  [ "$left" -gt 0 ] || { echo "no checker was copied into this pod within $2 s" >&2; exit 1; }
  sleep 0.2
done`
	receiveScript = `cd "$1" || exit
trap 'rm -f checker.part' EXIT; trap 'exit 1' PIPE
: > checker.part && uname -m && read -r size &&
  head -c "$size" > checker.part && [ $(wc -c < checker.part) -eq "$size" ] && chmod 755 checker.part &&
  echo copied && read -r _ && mv checker.part checker`
)

// Loader returns an init container that waits for [Client.Load]. It fails if that has not begun within the timeout.
// Afterwards it runs further lines of a script in [Dir].
func Loader(image string, timeout time.Duration, lines ...string) Object {
	script := strings.Join(append([]string{waitScript}, lines...), "\n")
	return Container(LoaderName, image, "sh", "-c", script, "sh", Dir, strconv.Itoa(int(timeout.Seconds())))
}

// architectures maps the output of uname -m to Go's names, where they differ.
var architectures = map[string]string{"x86_64": "amd64", "aarch64": "arm64", "armv7l": "arm", "i686": "386"}

// Load copies a program to [Checker] in a pod that runs its [Loader]. The function returns the local path of the
// program for the pod's platform. Load can be repeated after an error.
func (c Client) Load(ctx context.Context, pod string, program func(clusters.Platform) (string, error)) error {
	stream, err := c.Exec(pod, LoaderName, "sh", "-c", receiveScript, "sh", Dir)
	if err == nil {
		defer context.AfterFunc(ctx, func() { _ = stream.Close() })() // Close cannot fail
		err = errors.Join(send(stream, program), stream.Close())
	}
	if err != nil {
		return fmt.Errorf("copy the checker into pod %s: %w", pod, cmp.Or(context.Cause(ctx), err))
	}
	return nil
}

// send is the other side of receiveScript. The script renames the file only after its answer was read, because the
// container then exits, which breaks the stream.
func send(stream io.ReadWriter, program func(clusters.Platform) (string, error)) error {
	answers := bufio.NewReader(stream)
	machine, err := answers.ReadString('\n')
	if err != nil {
		return err
	}
	machine = strings.TrimSpace(machine)
	path, err := program(clusters.Platform{OS: "linux", Arch: cmp.Or(architectures[machine], machine)})
	if err != nil {
		return err
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // only read
	info, err := file.Stat()
	if err != nil {
		return err
	}
	_, _ = fmt.Fprintln(stream, info.Size()) // if a write fails, the read has the reason
	_, _ = io.Copy(stream, file)
	if _, err := answers.ReadString('\n'); err != nil {
		return err
	}
	_, err = fmt.Fprintln(stream)
	_, _ = answers.ReadByte() // waits for the end of the script
	return err
}
