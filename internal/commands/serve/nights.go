package serve

import (
	"cmp"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"html/template"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/capsize-raft/capsize/internal/record/rundir"
	"github.com/capsize-raft/capsize/internal/reports/site"
	"github.com/capsize-raft/capsize/internal/results"
)

// endedNight is a complete nightly run.
type endedNight struct {
	results.Night
	path string
}

// nights returns the latest complete nightly runs, the newest first. It omits those of pull requests.
func (s *Server) nights(limit int) []endedNight {
	const maxRead = 100
	var nights []endedNight
	for _, page := range s.store.Pages("nightly", "nightly.json", maxRead) {
		file, _, err := s.open(page.Path + "/nightly.json")
		if err != nil {
			continue
		}
		night := endedNight{path: page.Path}
		err = json.NewDecoder(file).Decode(&night.Night)
		_ = file.Close() // only read
		if err == nil && !night.Ended.IsZero() && !night.PullRequest {
			if nights = append(nights, night); len(nights) == limit {
				break
			}
		}
	}
	return nights
}

// maxTrendSearches bounds the nightly runs and the searches that the trends read.
const maxTrendSearches = 100

// searchResults returns the verdicts of the latest searches, the newest first. A search of a nightly run has the
// outcome of its test, which includes the repetitions of earlier failures, and which CI restores without the search.
func (s *Server) searchResults() []site.Run {
	var runs []site.Run
	isOfNight := make(map[string]bool)
	for _, night := range s.nights(maxTrendSearches) {
		for _, t := range night.Tests {
			if t.Search == "" {
				continue
			}
			for _, search := range t.SearchDirs() {
				isOfNight[search] = true
			}
			digest := rundir.Digest{Name: t.Name, Started: night.Started, Verdict: string(t.Outcome), Headline: t.Why}
			if t.Outcome == results.Foreseen || t.HasOpenFailure() {
				digest.Verdict = string(results.Invalid)
				digest.Headline = night.Headline()
			}
			runs = append(runs, site.Run{Digest: digest, Path: night.path, IsSearch: true})
		}
	}
	for _, page := range s.store.Pages(rundir.SearchesName, rundir.SearchRecord, maxTrendSearches) {
		var search struct {
			Name, Verdict, Headline string
			InProgress              bool
		}
		if isOfNight[page.Path] || json.Unmarshal(s.read(page.Path+"/"+rundir.SearchRecord), &search) != nil {
			continue
		}
		if search.InProgress && search.Verdict != string(results.Invalid) || strings.HasSuffix(search.Name, results.Again) {
			continue // it has no verdict yet, or belongs to a night
		}
		digest := rundir.Digest{Name: search.Name, Started: page.Made, Verdict: search.Verdict, Headline: search.Headline}
		runs = append(runs, site.Run{Digest: digest, Path: page.Path, IsSearch: true})
	}
	slices.SortStableFunc(runs, func(a, b site.Run) int { return b.Started.Compare(a.Started) })
	return runs
}

var badgeImage = template.Must(template.New("badge").Parse(`<svg xmlns="http://www.w3.org/2000/svg" width="{{.Width}}"` +
	` height="20" role="img" aria-label="nightly run: {{.Text}}" font-family="Verdana,DejaVu Sans,sans-serif" font-size="11">` +
	`<title>nightly run: {{.Text}}</title><rect width="{{.Width}}" height="20" rx="3" fill="#444b53"/>` +
	`<rect x="50" width="{{.Rest}}" height="20" rx="3" fill="{{.Colour}}"/>` +
	`<text x="7" y="14" fill="#fff">nightly</text><text x="57" y="14" fill="#fff">{{.Text}}</text></svg>` + "\n"))

// badge sends an image with the verdict of the latest nightly run, which other sites may embed. Without one it shows
// the latest search, because the jobs of earlier releases run only that.
func (s *Server) badge(w http.ResponseWriter, _ *http.Request) {
	text := "no result"
	if nights := s.nights(1); len(nights) > 0 {
		text = nights[0].Verdict()
	} else if searches := s.searchResults(); len(searches) > 0 {
		text = searches[0].Verdict
	}
	colour := cmp.Or(map[string]string{"valid": "#177a3c", "invalid": "#c4202c", "no result": "#6b7280"}[text], "#8a5a00")
	const letter = 7 // pixels
	rest := len(text)*letter + 14
	w.Header().Set("Content-Type", "image/svg+xml")
	w.Header().Set("Cache-Control", "no-cache")
	w.Header().Set("Cross-Origin-Resource-Policy", "cross-origin")
	_ = badgeImage.Execute(w, map[string]any{ // the browser may have disconnected
		"Text": text, "Colour": colour, "Rest": rest, "Width": 50 + rest,
	})
}

// feed is an Atom feed (RFC 4287).
type feed struct {
	XMLName xml.Name    `xml:"http://www.w3.org/2005/Atom feed"`
	ID      string      `xml:"id"`
	Title   string      `xml:"title"`
	Updated string      `xml:"updated"`
	Author  string      `xml:"author>name"`
	Links   []feedLink  `xml:"link"`
	Entries []feedEntry `xml:"entry"`
}

type feedLink struct {
	Rel  string `xml:"rel,attr,omitempty"`
	Href string `xml:"href,attr"`
}

type feedEntry struct {
	ID      string   `xml:"id"`
	Title   string   `xml:"title"`
	Updated string   `xml:"updated"`
	Link    feedLink `xml:"link"`
	Summary string   `xml:"summary"`
}

// atom sends the results of the latest nightly runs as a feed.
func (s *Server) atom(w http.ResponseWriter, r *http.Request) {
	const maxEntries = 30
	scheme := "http"
	if r.TLS != nil || r.Header.Get("X-Forwarded-Proto") == "https" { // of a proxy
		scheme = "https"
	}
	root := scheme + "://" + r.Host
	f := feed{
		ID: root + "/nightly.atom", Title: "Capsize: nightly runs", Author: "Capsize",
		Updated: time.Time{}.Format(time.RFC3339),
		Links:   []feedLink{{Rel: "self", Href: root + "/nightly.atom"}, {Href: root + "/"}},
	}
	for i, night := range s.nights(maxEntries) {
		page := root + site.Address("runs", path.Join(night.path, "index.html"))
		ended := night.Ended.UTC().Format(time.RFC3339)
		if i == 0 {
			f.Updated = ended
		}
		f.Entries = append(f.Entries, feedEntry{
			ID:      page,
			Title:   fmt.Sprintf("%s: nightly run of %s", night.Verdict(), night.Started.UTC().Format("2 January 2006")),
			Updated: ended, Link: feedLink{Href: page}, Summary: night.Headline(),
		})
	}
	w.Header().Set("Content-Type", "application/atom+xml; charset=utf-8")
	w.Header().Set("Cache-Control", "no-cache")
	_, _ = w.Write([]byte(xml.Header)) // the reader may have disconnected
	_ = xml.NewEncoder(w).Encode(f)    // likewise
}
