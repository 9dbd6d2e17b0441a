package syscall

import "runtime"

func capsizeDefines(variable, key string) bool {
	return len(variable) > len(key) && variable[len(key)] == '=' && variable[:len(key)] == key
}

// capsizeGetenv returns the last value of a key, as os/exec would have left it.
func capsizeGetenv(p runtime.CapsizeProgram, key string) (value string, found bool) {
	for _, variable := range p.Environ() {
		if capsizeDefines(variable, key) {
			value = variable[len(key)+1:]
			found = true
		}
	}
	return value, found
}

// capsizeSetenv replaces the variable of a key by none or one.
func capsizeSetenv(p runtime.CapsizeProgram, key string, variables ...string) error {
	for _, variable := range p.Environ() {
		if !capsizeDefines(variable, key) {
			variables = append(variables, variable)
		}
	}
	p.SetEnviron(variables)
	return nil
}

// capsizeRefuses reports whether the caller is a simulated program, which then has tried what it cannot do.
func capsizeRefuses(what string) bool {
	p := runtime.CapsizeCurrent()
	if p != nil {
		p.Refuse(what)
	}
	return p != nil
}
