//go:build unix

package rundir

import "testing"

func TestAFailedLockIsReported(t *testing.T) {
	dir := Directory(t.TempDir())
	for d, fails := range map[Directory]bool{dir: false, dir + "/missing": true} {
		release, err := Lock(d)
		if (err != nil) != fails || d.InProgress() == fails {
			t.Errorf("%s: %v, in progress: %t", d, err, d.InProgress())
		}
		release()
	}
}
