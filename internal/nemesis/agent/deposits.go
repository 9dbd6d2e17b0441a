package agent

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/capsize-raft/capsize/clusters"
	"github.com/capsize-raft/capsize/internal/base/lists"
	"github.com/capsize-raft/capsize/internal/base/wait"
)

// Deposit leaves with the agent the actions that heal one of the system's own faults. The agent performs them when it
// exits, and its guardian does if the agent cannot. A Deposit replaces the earlier one for the same fault, so one
// without actions withdraws that.
type Deposit struct {
	Process string            `json:"process"` // commands get its directory and its environment
	Fault   string            `json:"fault"`
	Actions []clusters.Action `json:"actions,omitempty"`
	Limit   time.Duration     `json:"limit"` // for all actions; at most MaxLongRun
}

// Remedy is a [Deposit] with the process that it names.
type Remedy struct {
	Deposit Deposit          `json:"deposit"`
	Process clusters.Process `json:"process"`
}

const (
	maxDeposits = 256
	remedyPause = 200 * time.Millisecond // between two attempts
)

func (d *Deposit) validate() error {
	if d.Limit <= 0 || d.Limit > MaxLongRun {
		return fmt.Errorf("deposit: limit %s, want more than 0 and at most %s", d.Limit, MaxLongRun)
	}
	return cmp.Or(validateName("process", d.Process), validateName("fault", d.Fault))
}

// deposits has the remedies of the faults that are active. The zero value is empty.
type deposits struct {
	mu      sync.Mutex
	byFault map[string]Remedy
}

func depositKey(fault string) string { return "fault " + fault }

func (d Deposit) handle(a *agent, _ uint64) (struct{}, error) {
	p, err := a.supervisor.find(d.Process, false)
	if err != nil {
		return struct{}{}, err
	}
	p.mu.Lock()
	remedy := Remedy{Deposit: d, Process: p.spec}
	p.mu.Unlock()
	return struct{}{}, a.deposits.set(remedy, a.journal, a.supervisor.leash)
}

// set replaces the remedy of a fault. leash is true if the process ends with the agent, so that no request of the
// guardian could reach it.
func (d *deposits) set(r Remedy, journal *journal, leash bool) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	fault := r.Deposit.Fault
	if len(r.Deposit.Actions) == 0 {
		delete(d.byFault, fault)
		journal.end(depositKey(fault))
		return nil
	}
	if len(d.byFault) >= maxDeposits {
		return fmt.Errorf("%d faults are active already", maxDeposits)
	}
	noted := r
	if leash {
		noted.Deposit.Actions = lists.Filter(r.Deposit.Actions, func(a clusters.Action) bool { return len(a.Argv) > 0 })
	}
	if err := journal.begin(depositKey(fault), Undo{Remedy: &noted}); err != nil {
		return err
	}
	if d.byFault == nil {
		d.byFault = make(map[string]Remedy)
	}
	d.byFault[fault] = r
	return nil
}

// heal makes one attempt for each fault, while the processes still run. What fails is left to the guardian, which has
// more time, and finds the processes restarted.
func (d *deposits) heal(ctx context.Context, s *supervisor) {
	ctx, cancel := context.WithTimeout(ctx, healTimeout/2)
	defer cancel()
	d.mu.Lock()
	defer d.mu.Unlock()
	var work sync.WaitGroup
	for _, r := range d.byFault {
		work.Go(func() {
			log.Printf("healing: fault %s", r.Deposit.Fault)
			_, _ = s.signal(ctx, Signal{Process: r.Process.Name, Signal: "cont"}) // it need not be paused, or run
			if r.attempt(ctx, s.mark) == nil {
				s.journal.end(depositKey(r.Deposit.Fault))
			}
		})
	}
	work.Wait()
}

// revert repeats the actions until all have succeeded, or their limit is over.
func (r *Remedy) revert() error {
	ctx, cancel := context.WithTimeout(context.Background(), r.Deposit.Limit)
	defer cancel()
	for {
		err := r.attempt(ctx, newCommandMark())
		if err == nil || !wait.Sleep(ctx, remedyPause) {
			return err
		}
	}
}

// attempt performs every action, also after a failure: a command can heal the host although the process has ended. Its
// error quotes no action, because they may have secrets that the agent does not know.
func (r *Remedy) attempt(ctx context.Context, mark *commandMark) error {
	var problems []error
	for i, action := range r.Deposit.Actions {
		if !r.perform(ctx, action, mark) {
			problems = append(problems, fmt.Errorf("heal the fault %s: step %d has failed", r.Deposit.Fault, i+1))
		}
	}
	return errors.Join(problems...)
}

// perform reports whether a command has exited with 0, or a request was answered without an error of the server.
func (r *Remedy) perform(ctx context.Context, action clusters.Action, mark *commandMark) bool {
	if len(action.Argv) > 0 {
		reply, err := runBeside(ctx, r.Process, action.Argv, r.Deposit.Limit, mark)
		return err == nil && reply.Status == 0
	}
	status, err := send(ctx, action)
	return err == nil && status < http.StatusInternalServerError
}

// send sends a request to the host itself, through no proxy and without following a redirect.
func send(ctx context.Context, action clusters.Action) (status int, err error) {
	request, err := http.NewRequestWithContext(ctx, action.Method, action.URL, bytes.NewReader(action.Body))
	if err != nil {
		return 0, err
	}
	maps.Copy(request.Header, action.Headers)
	request.Host = cmp.Or(request.Header.Get("Host"), request.Host)
	transport := &http.Transport{DisableKeepAlives: true}
	isGRPC := request.Header.Get("Content-Type") == "application/grpc"
	if isGRPC {
		transport.Protocols = new(http.Protocols)
		transport.Protocols.SetHTTP2(true)
		transport.Protocols.SetUnencryptedHTTP2(true)
	}
	if action.CA != "" {
		if transport.TLSClientConfig, err = tlsOf(action); err != nil {
			return 0, err
		}
	}
	response, err := transport.RoundTrip(request)
	if err != nil {
		return 0, err
	}
	if isGRPC {
		err = awaitGRPCStatus(response)
	}
	return response.StatusCode, errors.Join(err, response.Body.Close())
}

// awaitGRPCStatus returns an error unless a gRPC call ends with OK, or with a code which says that there is nothing to
// heal.
func awaitGRPCStatus(response *http.Response) error {
	if _, err := io.Copy(io.Discard, response.Body); err != nil {
		return err
	}
	code := cmp.Or(response.Trailer.Get("Grpc-Status"), response.Header.Get("Grpc-Status"))
	const ok, notFound, alreadyExists, failedPrecondition = "0", "5", "6", "9"
	switch code {
	case ok, notFound, alreadyExists, failedPrecondition:
		return nil
	}
	return fmt.Errorf("the call has ended with the gRPC code %q", code)
}

func tlsOf(action clusters.Action) (*tls.Config, error) {
	authority, err := os.ReadFile(action.CA)
	if err != nil {
		return nil, err
	}
	identity, err := tls.LoadX509KeyPair(action.Cert, action.Key)
	if err != nil {
		return nil, err
	}
	config := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{identity}, ServerName: "localhost"}
	config.RootCAs.AppendCertsFromPEM(authority) // without one the request fails
	return config, nil
}
