package workcopy

import "testing"

func FuzzTheHunksOfAPatchAreRanges(f *testing.F) {
	f.Add("diff --git old/0 new/1\n--- old/0\n+++ new/1\n@@ -2 +1,0 @@ a\n-b\n@@ -4,0 +4 @@\n+c\n")
	f.Fuzz(func(t *testing.T, patch string) {
		for _, hunks := range parsePatch(patch) {
			for _, hunk := range hunks {
				if hunk.From < 0 || hunk.To < hunk.From {
					t.Errorf("%+v is no range", hunk)
				}
			}
		}
	})
}
