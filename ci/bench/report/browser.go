package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/tracing"
	"github.com/chromedp/chromedp"

	"github.com/capsize-raft/capsize/internal/base/browser"
)

// browserResult has the measurements of the browser's own tracing.
type browserResult struct {
	Opened  time.Duration // from the start of the navigation until the time axis is ready
	Frames  int           // drawn while the axis is dragged
	Dragged time.Duration
	Longest time.Duration // between two frames
	Each    time.Duration // CPU time of the page per frame
}

func (s *browserResult) perSecond() float64 { return float64(s.Frames) / s.Dragged.Seconds() }

const (
	pageLimit = time.Minute
	dragFor   = 4 * time.Second
	dragStep  = 8 * time.Millisecond // twice the frame rate
	opened    = "time axis ready"    // a performance mark of the page's script
)

// measureInBrowser opens the report in a headless Chromium without a GPU, zooms in to half of the run, and
// drags the time axis back and forth.
func measureInBrowser(ctx context.Context, path string) (*browserResult, error) {
	program, err := browser.Find()
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithTimeout(ctx, pageLimit)
	defer stop()
	ctx, stop = chromedp.NewExecAllocator(ctx, append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(program),
		chromedp.NoSandbox, chromedp.DisableGPU)...)
	defer stop()
	ctx, stop = chromedp.NewContext(ctx)
	defer stop()
	if err := chromedp.Do(ctx, chromedp.EmulateViewport(1280, 900)); err != nil {
		return nil, fmt.Errorf("start %s: %w", program, err)
	}
	s := new(browserResult)
	events, err := traced(ctx, chromedp.Steps(chromedp.Navigate("file://"+path),
		chromedp.WaitReady(chromedp.CSS("#timeline[data-ready]"))))
	if err != nil {
		return nil, fmt.Errorf("open the report: %w", err)
	}
	began, ready := last(events, "navigationStart"), last(events, opened)
	if began == 0 || ready == 0 {
		return nil, errors.New("the browser's trace does not show when the page was opened")
	}
	s.Opened = ready - began
	if err := chromedp.Do(ctx, chromedp.Focus(chromedp.CSS(".axis")), chromedp.KeyEvent("+")); err != nil {
		return nil, err
	}
	if events, err = traced(ctx, drag); err != nil {
		return nil, fmt.Errorf("drag the time axis: %w", err)
	}
	s.count(events)
	return s, nil
}

// drag moves the mouse with the left button and Shift pressed.
func drag(ctx context.Context, t *chromedp.Target) (none chromedp.Void, err error) {
	box, err := chromedp.Evaluate[struct{ X, Y float64 }](`(() => {
		const axis = document.querySelector(".axis");
		axis.scrollIntoView({ block: "center" });
		const box = axis.getBoundingClientRect();
		return { X: box.left + box.width / 2, Y: box.top + 150 };
	})()`)(ctx, t)
	if err != nil {
		return none, err
	}
	held := []chromedp.MouseOption{chromedp.ButtonLeft, chromedp.ButtonModifiers(chromedp.ModifierShift)}
	if _, err := chromedp.MouseEvent(chromedp.MousePressed, box.X, box.Y, held...)(ctx, t); err != nil {
		return none, err
	}
	began := time.Now()
	for next := began; time.Since(began) < dragFor; next = next.Add(dragStep) {
		time.Sleep(time.Until(next))
		x := box.X + 250*math.Sin(2*time.Since(began).Seconds())
		if _, err := chromedp.MouseEvent(chromedp.MouseMoved, x, box.Y, held...)(ctx, t); err != nil {
			return none, err
		}
	}
	return chromedp.MouseEvent(chromedp.MouseReleased, box.X, box.Y, held...)(ctx, t)
}

// event is an event of the browser's trace.
type event struct {
	Name string  `json:"name"`
	Time float64 `json:"ts"`   // µs
	Busy float64 `json:"tdur"` // µs of CPU time
}

func (e *event) at() time.Duration { return time.Duration(e.Time * float64(time.Microsecond)) }

// traced executes an action and returns the browser's trace of it.
func traced(ctx context.Context, act chromedp.Action[chromedp.Void]) ([]event, error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var mu sync.Mutex
	var events []event
	var bad error
	complete := make(chan struct{})
	err := chromedp.Listen(ctx, func(what any) {
		mu.Lock()
		defer mu.Unlock()
		switch what := what.(type) {
		case *tracing.EventDataCollected:
			for _, value := range what.Value {
				var e event
				bad = errors.Join(bad, json.Unmarshal(value, &e))
				events = append(events, e)
			}
		case *tracing.EventTracingComplete:
			close(complete)
		}
	})
	if err != nil {
		return nil, err
	}
	err = chromedp.Do(ctx, func(ctx context.Context, t *chromedp.Target) (none chromedp.Void, err error) {
		config := &tracing.TraceConfig{
			IncludedCategories: []string{
				"blink.user_timing", "devtools.timeline", "disabled-by-default-devtools.timeline.frame",
			}, ExcludedCategories: []string{"*"},
		}
		if _, err := cdp.Call(ctx, t, tracing.Start, tracing.StartParams{TraceConfig: config}); err != nil {
			return none, err
		}
		if _, err := act(ctx, t); err != nil {
			return none, err
		}
		_, err = cdp.Call(ctx, t, tracing.End, cdp.Empty{})
		return none, err
	})
	if err != nil {
		return nil, err
	}
	select {
	case <-complete:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	mu.Lock()
	defer mu.Unlock()
	return events, bad
}

func last(events []event, name string) (at time.Duration) {
	for i := range events {
		if events[i].Name == name {
			at = max(at, events[i].at())
		}
	}
	return at
}

// count evaluates the frames in a trace.
func (s *browserResult) count(events []event) {
	var frames []time.Duration
	busy, asked := 0.0, 0
	for i := range events {
		switch events[i].Name {
		case "DrawFrame":
			frames = append(frames, events[i].at())
		case "FireAnimationFrame":
			busy, asked = busy+events[i].Busy, asked+1
		}
	}
	slices.Sort(frames)
	s.Frames, s.Dragged = len(frames), dragFor
	for i := 1; i < len(frames); i++ {
		s.Longest = max(s.Longest, frames[i]-frames[i-1])
	}
	s.Each = time.Duration(busy / float64(max(asked, 1)) * float64(time.Microsecond))
}
