package edit

import "testing"

func TestAnEditChangesOnlyThePlacesThatItNames(t *testing.T) {
	source := func(first, second string) string {
		return "func (r *R) a() {\n" + first + "\n}\nfunc (r *R) b() {\n" + second + "\n}\nfunc (r *R) c() {\n}\n"
	}
	hook := Before("r.go", "x()", "hook()")
	for want, e := range map[string]Edit{
		source("hook(); x()", "hook(); x()"): hook.In("b"),
		source("x()", "hook(); x()"):         hook.OnlyIn("b"),
		"":                                   hook.OnlyIn("b", "c"),
	} {
		files := Files{"r.go": []byte(source("x()", "x()"))}
		got, err := Apply(files, "", []Edit{e})
		if string(got["r.go"]) != want || (err != nil) != (want == "") || string(files["r.go"]) != source("x()", "x()") {
			t.Errorf("%+v gives %q, %v", e, got["r.go"], err)
		}
	}
}
