package systems

// Source names the Go main package of a node, which "checker simulate" builds for virtual time.
type Source struct {
	Dir     string // a directory of the module; empty: the working directory
	Package string // an import path, or a directory relative to Dir
	ModFile string // replaces the module's go.mod, like the flag -modfile of the go command; empty: nothing does
	Tags    string // build tags, separated by commas
	// Library is the path of the module that the program tests, if that is one of its dependencies. A search then
	// reports the coverage of that module too.
	Library string
}

// Setup is what a plan says about a system.
type Setup struct {
	Version   string   // the release; empty: the default
	Settings  []string // NAME=VALUE
	Arguments []string // further arguments of the program
	Groups    int      // the number of Raft groups; 0: the default
	// Seed is the seed of the test, for a program that takes one.
	Seed uint64
}

// Simulated returns the adapter of a system in virtual time, and its Raft groups. It must be an exported function of a
// package that can be imported, because the simulation is another program, which calls the function by its name.
//
// The function is called for each test, so it should be quick. The program of a node is part of the simulation, so
// [System].Files need not build or list it.
type Simulated func(Setup) (System, Groups, error)
