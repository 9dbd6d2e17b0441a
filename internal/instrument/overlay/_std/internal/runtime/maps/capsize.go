package maps

import (
	"internal/abi"
	"internal/goarch"
	"unsafe"
)

//go:linkname capsizeHashKey
func capsizeHashKey(t *abi.Type, key unsafe.Pointer, seed uintptr) uintptr

// capsizeAvoidsAddresses reports whether a map was made in a bubble with turns, where alone the seed is not 0, and
// whether its keys can contain addresses. The functions for keys of 32 bits are not edited.
func capsizeAvoidsAddresses(typ *abi.MapType, seed uintptr) bool {
	return typ.Key.Pointers() && typ.Key.Kind() != abi.String && seed != 0 && goarch.PtrSize == 8
}

// CapsizeHash replaces typ.Hasher. Its result does not depend on addresses, so neither does the order of the map.
func CapsizeHash(typ *abi.MapType, key unsafe.Pointer, seed uintptr) uintptr {
	if capsizeAvoidsAddresses(typ, seed) {
		return capsizeHashKey(typ.Key, key, seed)
	}
	return typ.Hasher(key, seed)
}

// capsizeRehash corrects the hash of a key of 64 bits, which was calculated without typ.Hasher.
func capsizeRehash(typ *abi.MapType, key uint64, seed, hash uintptr) uintptr {
	if capsizeAvoidsAddresses(typ, seed) {
		return capsizeHashKey(typ.Key, abi.NoEscape(unsafe.Pointer(&key)), seed)
	}
	return hash
}
