// Package statements records which statements of a Go program have run. The simulator returns a [Profile] for each
// test, and a search merges them, so that it can tell the user which code no test has reached. A profile says only
// whether a block was entered, and not how often.
package statements

import "slices"

// Profile lists the functions of a program, and says which of their statements have run.
type Profile struct {
	Functions []Function `json:",omitempty"`
	// Ran holds one byte for each block, in the order of Functions and their Blocks. It is 1 if the block was entered.
	Ran []byte `json:",omitempty"`
	// Marks holds one byte for each [Mark] in the files that the user can edit. It is 1 if a node has come there.
	Marks []byte `json:",omitempty"`
}

// Function describes a function or a method, including the function literals inside it.
type Function struct {
	// Package is the import path.
	Package string
	// Name includes the receiver of a method, as in "Server.installSnapshot".
	Name string
	// File is the name of the source file without its directory.
	File string
	Line int
	// ForTests is true if the name, the file or the comment of the function shows that it is a mock or a test helper.
	ForTests bool `json:",omitempty"`
	// Blocks holds the number of statements in each block. A block is a sequence of statements that branches only at
	// its end.
	Blocks []int
}

// Add merges the profile of another run of the same program into p. An empty profile changes nothing.
func (p *Profile) Add(run Profile) {
	if p.Ran == nil && run.Ran != nil {
		p.Functions = run.Functions
	}
	p.Ran = Union(p.Ran, run.Ran)
	p.Marks = Union(p.Marks, run.Marks)
}

// Union sets the bytes in sum that are set in run, and returns sum. It allocates sum if that is nil.
func Union(sum, run []byte) []byte {
	if sum == nil {
		return slices.Clone(run)
	}
	for i := range min(len(sum), len(run)) {
		sum[i] |= run[i]
	}
	return sum
}

// Each calls each for every function, with the number of its statements and the number of statements that have run.
func (p *Profile) Each(each func(f Function, statements, ran int)) {
	block := 0
	for _, f := range p.Functions {
		statements, ran := 0, 0
		for _, size := range f.Blocks {
			statements += size
			ran += size * int(p.Ran[block])
			block++
		}
		each(f, statements, ran)
	}
}
