package plans

// formerReleases has the default releases from the time when a saved plan did not name its release. It keeps a
// saved test on the release in which its bug occurs, so it never changes.
var formerReleases = map[string]string{
	"dragonboat":     "v4.0.0-20250723143628-076c7f6497dc",
	"etcd-raft":      "v3.7.0",
	"hashicorp-raft": "v1.7.3",
	"nats":           "v2.15.3",
	"rqlite":         "v8.36.0",
}

// KeepFormerRelease is for the plan of a stored test. If that relies on the default release of a built-in system, it
// gets the release that was the default before saved plans began to name it.
func (p *Plan) KeepFormerRelease() {
	if p.UsesDefaultRelease() {
		p.SystemVersion = formerReleases[p.System]
	}
}

// UsesDefaultRelease reports whether the plan leaves the release of a built-in system open.
func (p *Plan) UsesDefaultRelease() bool {
	return p.SystemVersion == "" && p.NodeBinary == "" && !p.HasSystemFile()
}
