package runtime

// The address of an object depends on the garbage collector and on earlier bubbles, so a map must not hash it. Such
// maps are common: a context keeps its children in one, and cancels them in its order. An object gets a seeded number
// instead, when it is first used as a key.

import (
	"internal/abi"
	"unsafe"
)

// capsizeHashKey is like typehash.
//
//go:linkname capsizeHashKey internal/runtime/maps.capsizeHashKey
func capsizeHashKey(t *_type, key unsafe.Pointer, hash uintptr) uintptr {
	if !t.Pointers() {
		return typehash(t, key, hash)
	}
	switch t.Kind() {
	case abi.Pointer, abi.UnsafePointer, abi.Chan:
		number := capsizeNumberOf(*(*uintptr)(key))
		return memhash(noescape(unsafe.Pointer(&number)), hash, unsafe.Sizeof(number))
	case abi.Interface:
		return capsizeHashInterface(t, key, hash)
	case abi.Array:
		array := (*arraytype)(unsafe.Pointer(t))
		for i := range array.Len {
			hash = capsizeHashKey(array.Elem, add(key, i*array.Elem.Size_), hash)
		}
		return hash
	case abi.Struct:
		for _, field := range (*structtype)(unsafe.Pointer(t)).Fields {
			if !field.Name.IsBlank() && field.Typ.Size_ > 0 {
				hash = capsizeHashKey(field.Typ, add(key, field.Offset), hash)
			}
		}
		return hash
	}
	return typehash(t, key, hash)
}

func capsizeHashInterface(t *_type, key unsafe.Pointer, hash uintptr) uintptr {
	value := (*eface)(key)
	dynamic := value._type
	if dynamic != nil && len((*interfacetype)(unsafe.Pointer(t)).Methods) > 0 {
		dynamic = (*iface)(key).tab.Type
	}
	switch {
	case dynamic == nil || dynamic.Equal == nil:
		return typehash(t, key, hash) // it panics if the value cannot be a key
	case dynamic.IsDirectIface():
		return capsizeHashKey(dynamic, unsafe.Pointer(&value.data), hash)
	}
	return capsizeHashKey(dynamic, value.data, hash)
}

// capsizeNumberOf returns what stands for an address as long as its object lives. The number is kept in the padding of
// the object's weak handle.
func capsizeNumberOf(address uintptr) uintptr {
	mp := acquirem() // the key of a lookup need not be alive, so the collector must not see it as a pointer
	defer releasem(mp)
	if span := spanOfHeap(address); span != nil {
		span.ensureSwept() // this can free the span
	}
	span := spanOfHeap(address)
	if span == nil || span.isFree(span.objIndex(address)) {
		return address - firstmoduledata.text // the loader can move the program
	}
	object := span.base() + span.objIndex(address)*span.elemsize
	if span.spanclass == tinySpanClass { // several objects share the block
		object = address
	}
	handle := getOrAddWeakHandle(unsafe.Pointer(object))
	number := (*uintptr)(add(unsafe.Pointer(handle), unsafe.Sizeof(*handle)))
	lock(&span.speciallock)
	if *number == 0 {
		*number = capsizeNewNumber(object) | 1
	}
	unlock(&span.speciallock)
	return *number + address - object
}

// capsizeNewNumber draws from a stream that begins anew with each turn, so that earlier bubbles cannot shift it.
func capsizeNewNumber(object uintptr) uintptr {
	if !capsizeTakesTurns(getg()) {
		return object
	}
	return uintptr(capsizeTurns.numbers.next())
}
