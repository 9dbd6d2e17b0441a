package reports

import (
	"fmt"
	"io"
	"path/filepath"

	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/results"
)

// Result is anything that has a text, a summary and a page.
type Result interface{ Tested | *results.Comparison }

// Tested is a result that passes or fails a CI job, so it has the other formats too.
type Tested interface {
	*Run | *results.Exploration | *results.Night
}

// A document says what the reports of a result contain. It has no secrets, and leaves all escaping to the writers.
type document interface {
	// text puts what matters most last, where the reader of a terminal looks.
	text(*terminal)
	summary(*markdownText)
	page() (page, error)
}

// testedDocument is the document of a [Tested].
type testedDocument interface {
	document
	// brief returns the verdict with its reason, and the fields by which a reader finds and repeats the result.
	brief() (verdict, headline string, fields []Field)
	annotations() []annotation
	suites() []testsuite
	message() (lines []string)
}

// documentOf masks a result. It is the only way from a result to a writer.
func documentOf[R Result](result R) document {
	switch result := any(result).(type) {
	case *Run:
		return result.masked()
	case *results.Exploration:
		return search{mask.Record(result)}
	case *results.Night:
		return night{mask.Record(result)}
	default:
		return newComparisonView(mask.Record(result.(*results.Comparison)))
	}
}

func testedDocumentOf[R Tested](result R) testedDocument { return documentOf(result).(testedDocument) }

// markup is text that has been made safe for its format, so the writer of that format leaves it as it is.
type markup string

// writeEscaped is like [fmt.Fprintf], but escapes each argument that is neither markup nor a number.
func writeEscaped(w io.Writer, escape func(string) string, format string, args []any) {
	for i, arg := range args {
		switch arg.(type) {
		case markup, int, uint64:
		default:
			args[i] = escape(fmt.Sprint(arg))
		}
	}
	fmt.Fprintf(w, format, args...)
}

// fieldsFor returns a field with the same key for each text.
func fieldsFor(key string, texts []string) []Field {
	return lists.Map(texts, func(text string) Field { return Field{key, text} })
}

// seedField has no value for a result without a seed. Writers leave out such a field.
func seedField(seed uint64) Field {
	if seed == 0 {
		return Field{}
	}
	return Field{"seed", fmt.Sprint(seed)}
}

// Troubleshooting names the page that says what to do about a result which decides nothing.
const Troubleshooting = "docs/troubleshooting.md in Capsize's repository"

// whereIn names a file with a local path: by its address, or by the path and the job that archives the file.
func whereIn(j rundir.Job, path string) string {
	switch {
	case j.Files != "":
		return j.File(filepath.Base(path))
	case j.Link != "":
		return path + " in the artifacts of " + j.Link
	}
	return path
}

func hasValue(f Field) bool { return f.Value != "" }

func fieldLine(f Field) string { return f.Key + ": " + f.Value }
