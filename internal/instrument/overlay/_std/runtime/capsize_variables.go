package runtime

import (
	"internal/abi"
	"internal/stringslite"
	"unsafe"
)

// capsizeCopies is set by the linker to the beginning of the import paths of a program's copied packages.
var capsizeCopies string

// CapsizeIsSimulator reports whether the binary has the copy of a program.
func CapsizeIsSimulator() bool { return capsizeCopies != "" }

// capsizeIsCopy reports whether a task initializes a package of a simulated program. Each process does that itself.
func capsizeIsCopy(t *initTask) bool {
	if capsizeCopies == "" || t.nfns == 0 {
		return false
	}
	first := add(unsafe.Pointer(t), 8)
	name := funcname(findfunc(abi.FuncPCABIInternal(*(*func())(unsafe.Pointer(&first)))))
	return stringslite.HasPrefix(name, capsizeCopies) || stringslite.HasPrefix(name, "main.")
}

// capsizeSlot returns where the calling goroutine's process keeps the address of a variable, or nil.
func capsizeSlot(number int) *unsafe.Pointer {
	if p := getg().capsize.current(); p != nil && p.variables != nil {
		return &p.variables[number]
	}
	return nil
}

// capsizeFill sets a slot, unless another goroutine was faster.
func capsizeFill(slot *unsafe.Pointer, p unsafe.Pointer) { atomic_casPointer(slot, nil, p) }

// CapsizeVar returns the process's own copy of a package variable, which begins as the zero value.
//
//go:noinline
func CapsizeVar[T any](shared *T, number int) *T {
	slot := capsizeSlot(number)
	switch {
	case slot == nil:
		return shared
	case *slot == nil:
		capsizeFill(slot, unsafe.Pointer(new(T)))
	}
	return (*T)(*slot)
}

// CapsizeStandardVar is like CapsizeVar for a variable that a function initializes before its first use.
func CapsizeStandardVar[T any](shared *T, number int, initialize func(*T)) *T {
	if slot := capsizeSlot(number); slot != nil && *slot == nil {
		own := new(T)
		initialize(own)
		capsizeFill(slot, unsafe.Pointer(own))
	}
	return CapsizeVar(shared, number)
}

// CapsizeOnStack reports whether an address is in the stack of the calling goroutine.
//
//go:nosplit
func CapsizeOnStack(address uintptr) bool {
	stack := &getg().stack
	return stack.lo <= address && address < stack.hi
}

// CapsizeProgram is the part of a simulated program's process that the standard library needs besides the network.
type CapsizeProgram interface {
	Variables() []unsafe.Pointer
	Args() []string
	Seed() uint64
	Environ() []string
	SetEnviron([]string)
	Exit(code int)
	Refuse(what string)
	Syscall(trap uintptr, args [6]uintptr, pointers [6]unsafe.Pointer) (result, errno uintptr)
}

// CapsizeCurrent returns the process of the calling goroutine, or nil if it is no part of a simulated program.
func CapsizeCurrent() CapsizeProgram {
	p, _ := CapsizeValue().(CapsizeProgram)
	return p
}

// CapsizeInProgram reports whether CapsizeCurrent is not nil, without growing the stack.
//
//go:nosplit
func CapsizeInProgram() bool { return capsizeCopies != "" && CapsizeValue() != nil }
