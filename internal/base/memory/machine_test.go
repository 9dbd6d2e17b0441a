package memory

import (
	"testing"
	"testing/fstest"
)

func TestTheLowestLimitOfTheCgroupsDecides(t *testing.T) {
	const v2, v1 = "sys/fs/cgroup/", "sys/fs/cgroup/memory/"
	for name, c := range map[string]struct {
		files map[string]string
		want  int64
	}{
		"a container, whose cache is free": {map[string]string{
			"proc/self/cgroup": "0::/\n", v2 + "memory.max": "1000\n", v2 + "memory.current": "900\n",
			v2 + "memory.stat": "anon 300\ninactive_file 400\nactive_file 200\n",
		}, 700},
		"a limit above the process": {map[string]string{
			"proc/self/cgroup": "0::/jobs/7/step\n", v2 + "jobs/7/step/memory.max": "max\n", v2 + "jobs/7/memory.max": "800\n",
			v2 + "jobs/memory.max": "1000\n", v2 + "jobs/memory.current": "500\n",
		}, 500},
		"version 1, with the path of the host": {map[string]string{
			"proc/self/cgroup": "5:cpu:/other\n4:memory:/docker/abc\n0::/\n", v1 + "memory.limit_in_bytes": "1000\n",
			v1 + "memory.usage_in_bytes": "600\n", v1 + "memory.stat": "inactive_file 1\ntotal_inactive_file 100\n",
		}, 500},
		"a full container": {map[string]string{
			"proc/self/cgroup": "0::/\n", v2 + "memory.max": "1000\n", v2 + "memory.current": "1000\n",
		}, 1},
		"version 1 without a limit": {map[string]string{
			"proc/self/cgroup": "4:memory:/\n", v1 + "memory.limit_in_bytes": "9223372036854771712\n",
		}, 0},
		"no cgroups": {nil, 0},
	} {
		root := fstest.MapFS{}
		for path, text := range c.files {
			root[path] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := freeInCgroups(root); got != c.want {
			t.Errorf("%s: %d bytes are free, want %d", name, got, c.want)
		}
	}
}
