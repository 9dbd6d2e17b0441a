// Package statements records which statements of a Go program have run.
package statements

// Profile has the functions of a program, and which of their statements have run.
type Profile struct {
	Functions []Function `json:",omitempty"`
	// Ran has one byte for each block of each function, in their order. It is 1 if the block was entered.
	Ran []byte `json:",omitempty"`
}

// Function is a function or a method, with the function literals in it.
type Function struct {
	Package string // its import path
	Name    string // such as "Server.installSnapshot"
	File    string // without its directory
	Line    int
	// ForTests is true if its name, its file or its comment says that it is a mock, or a helper of tests.
	ForTests bool `json:",omitempty"`
	// Blocks has the number of statements in each part of the function that has no branch before its end.
	Blocks []int
}

// Add adds another run of the same program. An empty profile adds nothing.
func (p *Profile) Add(run Profile) {
	if p.Ran == nil && run.Ran != nil {
		p.Functions = run.Functions
		p.Ran = make([]byte, len(run.Ran))
	}
	for i := range min(len(p.Ran), len(run.Ran)) {
		p.Ran[i] |= run.Ran[i]
	}
}

// Each calls a function with each function of the program, the number of its statements, and how many of them have run.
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
