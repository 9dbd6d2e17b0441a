package limits

import (
	"testing"
	"time"
)

func TestALimitIsReachedOrNot(t *testing.T) {
	const second = time.Second
	left := func(resource Resource, n int64) map[Resource]int64 { return map[Resource]int64{resource: n} }
	for name, c := range map[string]struct {
		limit       Limit
		resource    Resource
		before, now Seen
		held, weak  bool
		says        string
	}{
		"CPU that was enough":         {Limit{CPU: 0.5}, CPU, Seen{CPUTime: second, HeldBack: 5}, Seen{CPUTime: 1300 * time.Millisecond, HeldBack: 5}, false, true, "0.3 of the 0.5 cores allowed"},
		"CPU that was nearly enough":  {Limit{CPU: 0.5}, CPU, Seen{}, Seen{CPUTime: second / 2, HeldBack: second / 100}, true, true, "0.5 of the 0.5 cores allowed"},
		"CPU that was not enough":     {Limit{CPU: 0.5}, CPU, Seen{}, Seen{CPUTime: second / 2, HeldBack: second / 2}, true, false, "0.5 of the 0.5 cores allowed"},
		"a new life that was stopped": {Limit{CPU: 0.5}, CPU, Seen{HeldBack: 9 * second}, Seen{HeldBack: second}, true, false, "0 of the 0.5 cores allowed"},
		"memory that was enough":      {Limit{Memory: 64 << 20, Refuse: true}, Memory, Seen{}, Seen{Left: left(Memory, 30<<20)}, false, false, "34 of the 64 MiB more allowed"},
		"memory that is used up":      {Limit{Memory: 64 << 20, Refuse: true}, Memory, Seen{}, Seen{Left: left(Memory, 3<<20)}, true, false, "61 of the 64 MiB more allowed"},
		"memory full of cached files": {Limit{Memory: 64 << 20}, Memory, Seen{}, Seen{Left: left(Memory, 0)}, false, false, "64 of the 64 MiB more allowed"},
		"a kill for memory":           {Limit{Memory: 64 << 20}, Memory, Seen{OOMKills: 1}, Seen{OOMKills: 2}, true, false, "0 of the 64 MiB more allowed"},
		"files that were enough":      {Limit{Files: 4}, Files, Seen{}, Seen{Left: left(Files, 1)}, false, false, "3 of the 4 descriptors more allowed"},
		"files that are used up":      {Limit{Files: 4}, Files, Seen{}, Seen{Left: left(Files, 0)}, true, false, "4 of the 4 descriptors more allowed"},
		"a fork that failed":          {Limit{Processes: 4}, Processes, Seen{}, Seen{ForksFail: 1, Left: left(Processes, 2)}, true, false, "2 of the 4 tasks more allowed"},
		"a disk that was fast enough": {Limit{WriteRate: 256 << 10}, IO, Seen{}, Seen{ReadBytes: 9 << 20, WriteBytes: 100 << 10}, false, false, "100 of the 256 KiB a second allowed"},
		"a disk that was too slow":    {Limit{WriteRate: 256 << 10, ReadRate: 256 << 10}, IO, Seen{}, Seen{ReadBytes: 10, WriteBytes: 250 << 10}, true, false, "250 of the 256 KiB a second allowed"},
		"a page on a very slow disk":  {Limit{WriteRate: 32 << 10}, IO, Seen{}, Seen{WriteBytes: 4096}, true, false, "4 of the 32 KiB a second allowed"},
		"a very slow disk, unused":    {Limit{WriteRate: 32 << 10}, IO, Seen{}, Seen{}, false, false, "0 of the 32 KiB a second allowed"},
	} {
		use := c.limit.Use(c.resource, c.before, c.now, second)
		if use.Held != c.held || use.Weak != c.weak || use.String() != c.says {
			t.Errorf("%s: %+v, %s; want %t, %t, %s", name, use, use, c.held, c.weak, c.says)
		}
	}
}

func TestTheMostOfTwoUsesIsThatWhichWasHeldOrCameNearer(t *testing.T) {
	far, near, held := Use{Resource: CPU, Used: 0.3, Allowed: 1}, Use{Resource: CPU, Used: 0.2, Allowed: 0.25}, Use{Resource: CPU, Used: 0.1, Allowed: 1, Held: true}
	for _, c := range []struct{ a, b, want Use }{{far, near, near}, {near, held, held}, {far, Use{Resource: CPU}, far}} {
		if got, other := c.a.Most(c.b), c.b.Most(c.a); got != c.want || other != c.want {
			t.Errorf("of %+v and %+v: %+v, %+v", c.a, c.b, got, other)
		}
	}
}

func TestALimitIsFittedToWhatAProgramUses(t *testing.T) {
	for _, c := range []struct {
		limit Limit
		use   Use
		want  Limit
	}{
		{Limit{CPU: 0.1}, Use{Resource: CPU, Used: 0.04, Allowed: 0.1}, Limit{CPU: 0.02, Fitted: true}},
		{Limit{CPU: 0.1}, Use{Resource: CPU, Used: 1e-9, Allowed: 0.1}, Limit{CPU: MinCPU, Fitted: true}},
		{Limit{CPU: 0.1}, Use{Resource: CPU, Allowed: 0.1}, Limit{CPU: 0.1}},
		{Limit{WriteRate: 256 << 10, ReadRate: 40 << 10}, Use{Resource: IO, Used: 100 << 10, Allowed: 256 << 10}, Limit{WriteRate: 50 << 10, ReadRate: 40 << 10, Fitted: true}},
		{Limit{WriteRate: 256 << 10}, Use{Resource: IO, Allowed: 256 << 10}, Limit{WriteRate: fitRate, Fitted: true}},
		{Limit{WriteRate: 8 << 10}, Use{Resource: IO, Used: 4 << 10, Allowed: 8 << 10}, Limit{WriteRate: 8 << 10, Fitted: true}},
	} {
		got := c.limit.Fit(c.use)
		if got != c.want || got.Validate() != nil {
			t.Errorf("%+v, %+v: %+v, want %+v", c.limit, c.use, got, c.want)
		}
	}
	if got := (Limit{CPU: 0.02, WriteRate: 50 << 10, Fitted: true}).Outlasting(); got != (Limit{CPU: startCPU, WriteRate: startRate}) {
		t.Errorf("the next life begins with %+v", got)
	}
	if exact := (Limit{CPU: 0.02, WriteRate: 50 << 10}); exact.Outlasting() != exact {
		t.Errorf("a limit that was asked for changed: %+v", exact.Outlasting())
	}
}
