package harness

// This file keeps a saved test on the release in which its bug occurs, although the default release changes.

// formerReleases has the default releases from the time when a saved plan did not name its release. It never changes.
var formerReleases = map[string]string{
	"dragonboat":     "v4.0.0-20250723143628-076c7f6497dc",
	"etcd-raft":      "v3.7.0",
	"hashicorp-raft": "v1.7.3",
	"nats":           "v2.15.3",
	"rqlite":         "v8.36.0",
}

// KeepFormerRelease is for the plan of a stored test. If that relies on the default release of a built-in system, it
// gets the release that was the default before [Plan.Save] began to name it.
func (p *Plan) KeepFormerRelease() {
	if p.usesDefaultRelease() {
		p.SystemVersion = formerReleases[p.System]
	}
}

// withRelease returns a copy of the plan that names the release which it runs, if its system has a default one.
func (p *Plan) withRelease() Plan {
	named := *p
	if p.usesDefaultRelease() {
		named.SystemVersion = systemsByName.get(p.System).release
	}
	return named
}

func (p *Plan) usesDefaultRelease() bool {
	return p.SystemVersion == "" && hasOwnProgram(p) && !p.hasSystemFile()
}
