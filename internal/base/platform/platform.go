// Package platform has what differs between Linux, macOS and Windows: the system calls that Windows lacks, and which
// clusters each of them can start. Checking histories and simulating work on all three, and nodes run only on Linux.
package platform

import (
	"slices"
	"strings"
)

// UserNamespaces tells a user without root how to allow user namespaces where the kernel restricts them.
const UserNamespaces = "Ubuntu 24.04 and later restrict user namespaces until you run " +
	"\"sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0\"; other kernels restrict them by " +
	"kernel.unprivileged_userns_clone or user.max_user_namespaces"

// Refusal explains why a checker on the operating system goos cannot start a kind of cluster, and ends with a command
// that works instead of the given one, whose words are quoted for a shell. It returns "" if the checker can.
func Refusal(goos, cluster string, command []string) string {
	switch {
	case goos == "linux":
		return ""
	case goos == "windows":
		return "Capsize cannot start nodes from Windows. Install its Linux release in WSL 2, and run:\n  wsl " +
			strings.Join(command, " ")
	case cluster == "docker" || cluster == "ssh" || cluster == "kubernetes":
		return ""
	}
	command = slices.DeleteFunc(slices.Clone(command), func(word string) bool { return word == "--cluster="+cluster })
	if i := slices.Index(command, "--cluster"); i >= 0 {
		command = slices.Delete(command, i, min(i+2, len(command)))
	}
	return "nodes need Linux, and this machine runs " + strings.Replace(goos, "darwin", "macOS", 1) +
		". Start them in containers:\n  " + strings.Join(command, " ") + " --cluster docker"
}
