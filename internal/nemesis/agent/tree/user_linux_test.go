package tree

import "testing"

func TestUsersAreResolvedAsInADockerfile(t *testing.T) {
	for name, want := range map[string][2]uint32{
		"root": {0, 0}, "54321": {54321, 0}, "54321:7": {54321, 7}, "54321:root": {54321, 0}, "root:7": {0, 7},
	} {
		if got, _, err := lookUp(name); err != nil || [2]uint32{got.Uid, got.Gid} != want {
			t.Errorf("%s is %+v (%v), want %v", name, got, err, want)
		}
	}
	for _, name := range []string{"no-such-user", "root:no-such-group", "-1", ":"} {
		if got, _, err := lookUp(name); err == nil {
			t.Errorf("%s is %+v", name, got)
		}
	}
}
