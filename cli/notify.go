package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/capsize-raft/capsize/harness"
	"github.com/capsize-raft/capsize/internal/base/mask"
	"github.com/capsize-raft/capsize/reports"
)

// notifyVariable is the alternative to the flag --notify: the URL of a webhook is often a secret.
const notifyVariable = mask.NotifyVariable

func addNotifyFlag(cmd *cobra.Command) {
	cmd.Flags().String("notify", "",
		"URL of a webhook, as of Slack, Mattermost or Matrix, that receives the result ("+notifyVariable+")")
}

// webhook returns the URL to notify; nil for none.
func webhook(cmd *cobra.Command) (*url.URL, error) {
	text, err := cmd.Flags().GetString("notify")
	if err != nil {
		return nil, err
	}
	text = cmp.Or(text, os.Getenv(notifyVariable))
	if text == "" {
		return nil, nil
	}
	to, err := url.Parse(strings.TrimSpace(text))
	if err != nil || to.Host == "" || to.Scheme != "https" && to.Scheme != "http" {
		return nil, harness.InvalidValue("--notify", "…", "an address that begins with https://") // it may be a secret
	}
	mask.LearnWebhook(text)
	return to, nil
}

// notify sends a text to a webhook. Errors are printed; they do not change the exit status.
func notify(ctx context.Context, to *url.URL, errOut io.Writer, write func(io.Writer) error) {
	if to == nil {
		return
	}
	var err error
	if parent := fromParent(); parent != nil { // only the parent has a network
		err = write(os.NewFile(uintptr(parent.Message), "message"))
	} else {
		err = post(ctx, to, write)
	}
	if err != nil {
		fmt.Fprintln(errOut, "checker: notify "+to.Host+":", err)
	}
}

func post(ctx context.Context, to *url.URL, write func(io.Writer) error) error {
	var text bytes.Buffer
	if err := write(&text); err != nil {
		return err
	}
	body, _ := json.Marshal(map[string]string{"text": text.String()}) // only strings
	const limit = 15 * time.Second
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit) // also after Ctrl-C
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, to.String(), bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		if failed, hasURL := errors.AsType[*url.Error](err); hasURL {
			err = failed.Err // without the URL
		}
		return err
	}
	defer func() { _ = response.Body.Close() }() // only read
	if response.StatusCode >= http.StatusMultipleChoices {
		return errors.New("answer " + response.Status)
	}
	return nil
}

func notifyResult[R reports.Tested](cmd *cobra.Command, to *url.URL, result R) {
	notify(cmd.Context(), to, cmd.ErrOrStderr(), func(w io.Writer) error { return reports.WriteMessage(w, result) })
}
