package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// witnessScript runs in the pod of n2, and writes to n1 at the address that n2's own process was given. Each line has
// the start and the end of a request, the IP address, the status or what went wrong, and the date in the answer.
const witnessScript = `first=$(cat /proc/[0-9]*/cmdline | tr '\0' '\n' | sed -n 's/^--first=//p' | head -n 1)
request='exec 3<>"/dev/tcp/${0%:*}/${0#*:}" && printf "PUT /witness HTTP/1.0\r\nContent-Length: 1\r\n\r\n1" >&3 && cat <&3'
while sleep 0.2; do
  began=$(date +%s%N)
  answer=$(timeout 3 bash -c "$request" "$first" 2>/dev/null)
  case $?/$answer in 124/) status=silent ;; */) status=refused ;; *) status=${answer:9:3} ;; esac
  echo "$began|$(date +%s%N)|$(getent hosts n1 | cut -d' ' -f1)|$status|$(sed -n 's/^Date: //p' <<<"$answer" | tr -d '\r')"
done`

// sighting is a line of witnessScript.
type sighting struct {
	began, ended, date time.Time
	address, status    string
}

func (s sighting) isHealthy() bool {
	return s.status == "200" && s.date.Sub(s.began).Abs() < time.Minute
}

func parseSightings(text string) (all []sighting) {
	for line := range strings.Lines(text) {
		if fields := strings.Split(strings.TrimSpace(line), "|"); len(fields) == 5 {
			began, _ := strconv.ParseInt(fields[0], 10, 64)
			ended, _ := strconv.ParseInt(fields[1], 10, 64)
			date, _ := time.Parse(time.RFC1123, fields[4])
			all = append(all, sighting{time.Unix(0, began), time.Unix(0, ended), date, fields[2], fields[3]})
		}
	}
	return all
}

// phaseTimes returns when the faults of a run reached each phase, by "kill landed" and the like.
func phaseTimes(c *checker) map[string]time.Time {
	times := make(map[string]time.Time)
	var event struct {
		Started time.Time // of the header
		Time    time.Duration
		Fault   struct{ Name, Phase string }
	}
	for line := range strings.Lines(history(c.Dir)) {
		if event.Fault.Name = ""; json.Unmarshal([]byte(line), &event) == nil {
			times[event.Fault.Name+" "+event.Fault.Phase] = event.Started.Add(event.Time)
		}
	}
	return times
}

// The witness knows nothing of the agents, so it would notice a fault that they only claim.
func TestKubernetesFaultsAreWitnessedFromAnotherPod(t *testing.T) {
	has := func(status string) func(sighting) bool { return func(s sighting) bool { return s.status == status } }
	faults := []struct {
		name, params string
		shows        func(sighting) bool
	}{
		{"kill", "", has("refused")},
		{"pause", "", has("silent")},
		{"partition", "kind: isolate", has("silent")},
		{"packet", "kind: delay, by: 500ms", func(s sighting) bool { return s.ended.Sub(s.began) >= 500*time.Millisecond }},
		{"clock", "kind: jump, by: 1h", func(s sighting) bool { return s.date.Sub(s.began) > 59*time.Minute }},
		{"disk", "kind: full", has("500")},
	}
	for _, policy := range []string{"restricted", "privileged"} {
		t.Run(policy, func(t *testing.T) {
			k, faults, steps := newTenant(t, policy), slices.Clone(faults), "steps:\n"
			if policy == "restricted" {
				faults = faults[:len(faults)-1]
			}
			for i, fault := range faults {
				steps += fmt.Sprintf("  - {at: %ds, duration: 8s, fault: %s, target: n1, params: {%s}, lane: 1}\n", 10+13*i, fault.name, fault.params)
			}
			between, times := witness(k, steps, 10+13*len(faults))
			for i, fault := range faults {
				during := between(times[fault.name+" landed"], times[fault.name+" heal"])
				if len(during) == 0 || slices.ContainsFunc(during, func(s sighting) bool { return !fault.shows(s) }) {
					t.Errorf("during %s the witness saw %+v", fault.name, during)
				}
				next := time.Now()
				if i+1 < len(faults) {
					next = times[faults[i+1].name+" inject"]
				}
				if after := between(times[fault.name+" healed"], next); !slices.ContainsFunc(after, func(s sighting) bool {
					return s.isHealthy() && !fault.shows(s)
				}) {
					t.Errorf("after %s the witness saw %+v", fault.name, after)
				}
			}
		})
	}
}

func TestKubernetesNewAddressIsWitnessedFromAnotherPod(t *testing.T) {
	between, times := witness(newTenant(t, "restricted"), "steps: [{at: 10s, duration: 1s, fault: readdress, target: n1}]", 30)
	before, after := between(time.Time{}, times["readdress healed"]), between(times["readdress landed"], time.Now())
	if len(before) == 0 || !slices.ContainsFunc(after, sighting.isHealthy) ||
		slices.ContainsFunc(after, func(s sighting) bool { return s.address == before[0].address }) {
		t.Errorf("the witness saw %+v, and after the change %+v", before, after)
	}
}

// witness runs a schedule, and returns what n2 saw of n1 between two times, and the result of phaseTimes.
func witness(k tenant, steps string, seconds int) (func(from, to time.Time) []sighting, map[string]time.Time) {
	t := k.t
	file := primaryFile(t, "files: [{from: "+buildPrimary(t)+"}]\nstart:\n  - ./primary")
	c := k.start(hasRecorded(`"type":"ok"`), "--system="+file, "--nodes=2", "--rate=5", fmt.Sprintf("--time-limit=%ds", seconds),
		"--schedule="+textFile(t, "steps.yaml", steps))
	seen, _ := k.command("exec", "--container=node", k.pod(c, "n2"), "--", "bash", "-c", witnessScript).Output() // ends with the pod
	if status := c.status(t); status != 0 {
		t.Fatalf("exit status %d\n%s", status, c.out.String())
	}
	return func(from, to time.Time) []sighting {
		return slices.DeleteFunc(parseSightings(string(seen)), func(s sighting) bool { return s.began.Before(from) || s.ended.After(to) })
	}, phaseTimes(c)
}
