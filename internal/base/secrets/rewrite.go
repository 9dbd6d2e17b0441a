package secrets

import "reflect"

// Rewrite returns data with replace applied to every string in its exported fields, elements and map values. It copies
// what it changes and shares the rest. Strings of a named type, such as verdicts, are constants and remain. The data
// must have no cycle.
func Rewrite[T any](data T, replace func(string) string) T {
	return rewriter{replace: replace}.apply(data)
}

// RewriteTexts is like [Rewrite], but leaves the fields with the tag mask:"-". That tag is for names, paths and
// patterns that are read again: a password such as "postgres" must not change the name of a test, and a password such
// as "leader" must not change the role of a node.
func RewriteTexts[T any](data T, replace func(string) string) T {
	return rewriter{replace: replace, keepsNames: true}.apply(data)
}

type rewriter struct {
	replace    func(string) string
	keepsNames bool
	// fields has the results of [rewriter.fieldsOf], because a history has millions of events of one type.
	fields map[reflect.Type][]int
}

// fieldsOf returns the indexes of the fields of a struct that may have a text to rewrite.
func (r rewriter) fieldsOf(t reflect.Type) []int {
	indexes, isKnown := r.fields[t]
	if isKnown {
		return indexes
	}
	for field := range t.Fields() {
		isName := r.keepsNames && field.Tag.Get("mask") == "-"
		isNumber := field.Type.Kind() <= reflect.Complex128
		if field.IsExported() && !isName && !isNumber {
			indexes = append(indexes, field.Index[0])
		}
	}
	r.fields[t] = indexes
	return indexes
}

func (r rewriter) apply[T any](data T) T {
	r.fields = make(map[reflect.Type][]int)
	if changed := r.rewrite(reflect.ValueOf(data)); changed.IsValid() {
		return changed.Interface().(T)
	}
	return data
}

// rewrite returns the changed copy of v, or the zero Value if nothing in it changes.
func (r rewriter) rewrite(v reflect.Value) (copied reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		if v.Type() != reflect.TypeFor[string]() || v.Len() == 0 {
			break
		}
		if text := r.replace(v.String()); text != v.String() {
			return reflect.ValueOf(text)
		}
	case reflect.Interface:
		return r.rewrite(v.Elem())
	case reflect.Pointer:
		if changed := r.rewrite(v.Elem()); changed.IsValid() {
			copied = reflect.New(changed.Type())
			copied.Elem().Set(changed)
		}
	case reflect.Struct:
		for _, i := range r.fieldsOf(v.Type()) {
			if changed := r.rewrite(v.Field(i)); changed.IsValid() {
				copied = copyOnce(copied, v)
				copied.Field(i).Set(changed)
			}
		}
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			if changed := r.rewrite(v.Index(i)); changed.IsValid() {
				copied = copyOnce(copied, v)
				copied.Index(i).Set(changed)
			}
		}
	case reflect.Map:
		for key, element := range v.Seq2() {
			if changed := r.rewrite(element); changed.IsValid() {
				copied = copyOnce(copied, v)
				copied.SetMapIndex(key, changed)
			}
		}
	}
	return copied
}

// copyOnce returns a shallow copy of v, unless there is one already.
func copyOnce(copied, v reflect.Value) reflect.Value {
	if copied.IsValid() {
		return copied
	}
	copied = reflect.New(v.Type()).Elem()
	switch v.Kind() {
	case reflect.Slice:
		copied.Set(reflect.AppendSlice(copied, v))
	case reflect.Map:
		copied.Set(reflect.MakeMap(v.Type()))
		for key, element := range v.Seq2() {
			copied.SetMapIndex(key, element)
		}
	default:
		copied.Set(v)
	}
	return copied
}

// HideIn returns a copy of data in whose texts the secrets are hidden. See [RewriteTexts].
func HideIn[T any](data T) T {
	if !HidesAny() {
		return data
	}
	return RewriteTexts(data, Hide)
}
