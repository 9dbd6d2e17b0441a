package loglines

import "testing"

func TestALineSaysWhatItsNodeDoesWithASnapshot(t *testing.T) {
	remembered := make(Actions)
	for line, want := range map[SnapshotLine]Action{
		"term 3: installing snapshot 92":                      Installs,
		"Installed remote snapshot":                           Installs,
		"received the snapshot at 374 from n2":                Installs,
		"sending InstallSnapshot to n2":                       Sends,
		"installing snapshot on: peer=3 size=116":             Sends,
		"took snapshot 167":                                   Takes,
		"snapshot complete up to: index=8":                    Takes,
		"restored snapshot at index 5":                        Loads,
		`slow peer "pool-name":"POOL_SNAPSHOT","error":"EOF"`: "",
		`snapshot lost pool-name=POOL_SNAPSHOT error=EOF`:     Fails,
		`type=INSTALL_SNAPSHOT error=EOF`:                     Fails,
		"failed to send snapshot":                             Fails,
		"open snapshot /tmp/install-snapshot/1: no such file": Fails,
		"received InstallSnapshot reply from n3":              "",
		"ignoring the stale snapshot that was received":       "",
		"state: receiving snapshot: false":                    "",
		"starting with snapshot 5":                            "",
		"data is in /srv/install/snapshots/n1":                "",
		"installed snapshot index=40 error=<nil>":             Installs,
		`{"msg":"installed snapshot","error":null}`:           Installs,
		"took snapshot 9 without errors, failed=false":        Takes,
		`installed snapshot index=40 error="disk full"`:       Fails,
		"installing snapshot: error: nil pointer":             Fails,
		"received request to take snapshot":                   "",
		"received TakeSnapshot":                               "",
		"received request to install snapshot":                Installs,
		"took snapshot 0":                                     "",
		"took snapshot 5":                                     Takes,
		"took snapshot 10":                                    Takes,
		"became leader":                                       "",
	} {
		if got := line.Action(); got != want {
			t.Errorf("%q: %q, want %q", line, got, want)
		}
		if got := remembered.Of(line); got != want {
			t.Errorf("%q among other lines: %q, want %q", line, got, want)
		}
	}
}

func FuzzARememberedActionIsThatOfTheLine(f *testing.F) {
	f.Add("installed snapshot 100 with 0 errors", "installed snapshot 207 with 1 error")
	f.Fuzz(func(t *testing.T, first, second string) {
		remembered := make(Actions)
		for _, line := range []SnapshotLine{SnapshotLine(first), SnapshotLine(second)} {
			if got := remembered.Of(line); got != line.Action() {
				t.Errorf("%q: %q, want %q", line, got, line.Action())
			}
		}
	})
}
