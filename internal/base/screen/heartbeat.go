package screen

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"time"
)

const (
	// terminalSilence is how long a terminal shows nothing before a line says what the command waits for.
	terminalSilence = 3 * time.Second
	// logSilence is the same for a log. It doubles with each repetition, up to maxLogSilence.
	logSilence, maxLogSilence = 30 * time.Second, 5 * time.Minute
	// transferLasts is how long the description of a transfer applies, unless it is renewed.
	transferLasts = 3 * time.Second
)

// heartbeat is shared by the screens of one command.
type heartbeat struct {
	mu sync.Mutex
	// last is when the command last printed something, and logged is how long after that the last beat was logged.
	last   time.Time
	logged time.Duration
	// prompting is set while a line is unfinished, as when the command waits for an answer.
	prompting bool
	// erase removes a beat from a terminal. It is nil while none is shown.
	erase func()
	// waiting says what the command waits for. A transfer, described at describedAt, takes its place.
	waiting, transfer string
	describedAt       time.Time
}

// Heartbeat says on stderr what a command is waiting for while it prints nothing, until stop is called:
// on a terminal in one line that is updated, and in a log rarely. It does nothing unless both writers are screens.
func Heartbeat(stdout, stderr io.Writer) (stop func()) {
	out, isScreen := stdout.(*Screen)
	progress, alsoScreen := stderr.(*Screen)
	if !isScreen || !alsoScreen {
		return func() {}
	}
	return startHeartbeat(out, progress, Width(stderr))
}

// startHeartbeat takes the width of the terminal, or 0 for a log.
func startHeartbeat(out, progress *Screen, width int) (stop func()) {
	h := &heartbeat{last: time.Now(), waiting: WaitingForAPI}
	out.heartbeat, progress.heartbeat = h, h
	done := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		ticker := time.NewTicker(time.Second / 2)
		defer ticker.Stop()
		for {
			select {
			case <-done:
				return
			case <-ticker.C:
				h.beat(progress.bare, width)
			}
		}
	})
	return func() {
		close(done)
		running.Wait()
		h.clear()
	}
}

func (h *heartbeat) beat(w io.Writer, width int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	text, silence := h.waiting, time.Since(h.last)
	if time.Since(h.describedAt) < transferLasts {
		text = "Quorate is " + h.transfer
	}
	// The text may quote a status, and w is behind the screen.
	text, elapsed := strings.TrimSuffix(strings.Map(visible, Line(text)), "."), fmt.Sprintf(" (%s)", silence.Truncate(time.Second))
	switch {
	case h.prompting:
	case width == 0 && silence >= h.logged+min(max(h.logged, logSilence), maxLogSilence):
		h.logged = silence
		fmt.Fprintln(w, time.Now().Format(time.TimeOnly), text+elapsed)
	case width > 0 && silence >= terminalSilence:
		// A line that wraps could not be overwritten.
		fmt.Fprintf(w, "\x1b[K%.*s%s\r", max(0, width-1-len(elapsed)), text, elapsed)
		h.erase = func() { fmt.Fprint(w, "\x1b[K") }
	}
}

// note makes room for other output, which ends the silence.
func (h *heartbeat) note(prompting bool) {
	if h == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.last, h.logged, h.prompting = time.Now(), 0, prompting
	if h.erase != nil {
		h.erase()
		h.erase = nil
	}
}

func (h *heartbeat) clear() { h.note(false) }

// Answered tells the heartbeat behind w that the command no longer waits for an answer.
func Answered(w io.Writer) {
	if s, is := w.(*Screen); is {
		s.heartbeat.clear()
	}
}

// WaitingForAPI is what a heartbeat says until Waiting is called.
const WaitingForAPI = "Waiting for the Kubernetes API"

// Waiting sets the sentence with which the heartbeat behind w says what the command waits for.
func Waiting(w io.Writer, sentence string) {
	update(w, func(h *heartbeat) { h.waiting = sentence })
}

// Describe makes the heartbeat behind w report a transfer, such as "copying: 1 GiB of 2 GiB".
func Describe(w io.Writer, transfer string) {
	update(w, func(h *heartbeat) { h.transfer, h.describedAt = transfer, time.Now() })
}

func update(w io.Writer, change func(*heartbeat)) {
	if s, is := w.(*Screen); is && s.heartbeat != nil {
		s.heartbeat.mu.Lock()
		defer s.heartbeat.mu.Unlock()
		change(s.heartbeat)
	}
}
