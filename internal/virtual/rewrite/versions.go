package rewrite

// VersionOf returns the version of the module of a package, and whether the program links the package. The version is
// empty in the main module.
func (p *Program) VersionOf(importPath string) (version string, linked bool) {
	for _, pkg := range p.packages {
		if pkg.ImportPath == importPath && pkg.Module != nil {
			return pkg.Module.Version, true
		}
	}
	return "", false
}
