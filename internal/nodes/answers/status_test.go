package answers

import "testing"

func TestAGRPCCodeIsReadInTheSpellingOfAnyLanguage(t *testing.T) {
	for text, want := range map[string]string{
		"ok": "OK", "0": "OK", "NotFound": "NOT_FOUND", "not-found": "NOT_FOUND", "5": "NOT_FOUND", "404": "404",
		"Canceled": "CANCELLED", "16": "UNAUTHENTICATED", "": "", "-1": "", "70000": "", "MISSING": "",
	} {
		status, ok := ParseGRPCCode(text)
		if ok != (want != "") || ok && Condition(status) != "code: "+want {
			t.Errorf("%q: got %s and %t, want %q", text, Condition(status), ok, want)
		}
	}
}

func TestAnInventedGRPCCodeIsNoHTTPStatus(t *testing.T) {
	if IsSuccess(GRPCStatus(200)) || IsNotFound(GRPCStatus(404)) || GRPCStatus(1<<16) != GRPCUnknown {
		t.Error("an invented code has got the meaning of another status")
	}
}
