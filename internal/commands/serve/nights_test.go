package serve

import (
	"encoding/json"
	"encoding/xml"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/capsize-raft/capsize/internal/results"
)

func writeNight(t *testing.T, root, name string, n results.Night) {
	t.Helper()
	data, err := json.Marshal(n)
	if err != nil {
		t.Fatal(err)
	}
	write(t, filepath.Join(root, "nightly", name, "nightly.json"), string(data))
}

func TestTheBadgeAndTheFeedHaveTheNightlyRunsThatEnded(t *testing.T) {
	root, _, get := serving(t)
	if badge := get("/nightly.svg"); !strings.Contains(badge.Body.String(), "no result") {
		t.Errorf("without a nightly run: %s", badge.Body)
	}
	at := time.Date(2026, 12, 3, 1, 0, 0, 0, time.UTC)
	failed := results.NightTest{Name: "etcd-<register>", Outcome: results.Invalid}
	writeNight(t, root, "20261203T010000Z", results.Night{Started: at, Ended: at.Add(time.Hour)})
	writeNight(t, root, "20261204T010000Z", results.Night{
		Started: at.AddDate(0, 0, 1), Ended: at.AddDate(0, 0, 1).Add(time.Hour), Status: 1, Tests: []results.NightTest{failed},
	})
	writeNight(t, root, "20261205T010000Z", results.Night{Started: at.AddDate(0, 0, 2)}) // in progress
	badge := get("/nightly.svg")
	if !strings.Contains(badge.Body.String(), ">invalid</text>") || badge.Header().Get("Cross-Origin-Resource-Policy") != "cross-origin" {
		t.Errorf("%v\n%s", badge.Header(), badge.Body)
	}
	var got feed
	if err := xml.Unmarshal(get("/nightly.atom").Body.Bytes(), &got); err != nil {
		t.Fatal(err)
	}
	if len(got.Entries) != 2 || got.Updated != "2026-12-04T02:00:00Z" || !strings.HasPrefix(got.Entries[0].Title, "invalid") ||
		!strings.HasSuffix(got.Entries[0].Link.Href, "/runs/nightly/20261204T010000Z/index.html") {
		t.Errorf("%+v", got)
	}
}

func TestTheTrendsHaveOneRowForASearchAndNoneForItsTests(t *testing.T) {
	root, _, get := serving(t)
	write(t, filepath.Join(root, "explore/20261202T010000Z/explore.json"), `{"name":"by-hand","verdict":"invalid"}`)
	if badge := get("/nightly.svg").Body.String(); !strings.Contains(badge, ">invalid</text>") {
		t.Errorf("the badge of a search without a nightly run: %s", badge)
	}
	for day, outcome := range []results.Outcome{results.Valid, results.Invalid, results.Valid} {
		at := time.Date(2026, 12, 3+day, 1, 0, 0, 0, time.UTC)
		name := at.Format("20060102T150405Z")
		test := results.NightTest{Name: "mine-explore", Outcome: outcome, Search: "explore/" + name}
		writeNight(t, root, name, results.Night{
			Started: at, Ended: at.Add(time.Hour), Tests: []results.NightTest{test}, PullRequest: day == 2,
		})
	}
	for _, name := range []string{"mine-explore-17", "mine-explore-again-18", "other-19"} {
		write(t, filepath.Join(root, name, "20261204T010000Z/run.json"), `{}`)
		write(t, filepath.Join(root, name, "20261204T010000Z/digest.json"), `{"name":"`+name+`","verdict":"valid"}`)
	}
	page := get("/trends").Body.String()
	for text, want := range map[string]bool{
		"valid for 1 night, invalid since 4 Dec": true, "/runs/nightly/20261204T010000Z/index.html": true, "by-hand": true,
		"other-19": true, "mine-explore-17": false, "again-18": false, "20261205T010000Z": false,
	} {
		if strings.Contains(page, text) != want {
			t.Errorf("%q is on the page: %t", text, !want)
		}
	}
}
