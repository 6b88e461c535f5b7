package screen

import (
	"fmt"
	"io"
	"sync"
	"time"
)

// maxSilence keeps a command below five seconds without output, even on a busy machine.
const maxSilence = 3 * time.Second

// heartbeat is shared by the screens of one command.
type heartbeat struct {
	mu   sync.Mutex
	last time.Time
	// prompting is set while a line is unfinished, as when the command waits for an answer.
	prompting bool
	// erase removes a beat from a terminal. It is nil while none is shown.
	erase func()
	// doing is the latest description of the work, given at describedAt.
	doing       string
	describedAt time.Time
}

// Heartbeat reports on stderr that a command is still working whenever it has printed nothing for a few
// seconds, until stop is called. It does nothing unless both writers are screens.
func Heartbeat(stdout, stderr io.Writer) (stop func()) {
	out, isScreen := stdout.(*Screen)
	progress, alsoScreen := stderr.(*Screen)
	if !isScreen || !alsoScreen {
		return func() {}
	}
	began, inPlace := time.Now(), Width(stderr) > 0
	h := &heartbeat{last: began}
	out.heartbeat, progress.heartbeat = h, h
	done := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		ticker := time.NewTicker(maxSilence / 8)
		defer ticker.Stop()
		for {
			select {
			case <-done:
				return
			case <-ticker.C:
				h.beat(progress.bare, inPlace, began)
			}
		}
	})
	return func() {
		close(done)
		running.Wait()
		h.clear()
	}
}

func (h *heartbeat) beat(w io.Writer, inPlace bool, began time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.prompting || time.Since(h.last) < maxSilence {
		return
	}
	text := fmt.Sprintf("Still working after %s.", time.Since(began).Round(time.Second))
	if time.Since(h.describedAt) < maxSilence {
		text = "Quorate is " + h.doing + "."
	}
	if !inPlace {
		h.last = time.Now()
		fmt.Fprintln(w, h.last.Format(time.TimeOnly), text)
		return
	}
	fmt.Fprint(w, "\x1b[K", text, "\r")
	h.erase = func() { fmt.Fprint(w, "\x1b[K") }
}

// note makes room for other output, which ends the silence.
func (h *heartbeat) note(prompting bool) {
	if h == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.last, h.prompting = time.Now(), prompting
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

// Describe makes the heartbeat behind w say what the command is doing, such as "copying: 1 GiB of 2 GiB".
func Describe(w io.Writer, doing string) {
	if s, is := w.(*Screen); is && s.heartbeat != nil {
		s.heartbeat.mu.Lock()
		defer s.heartbeat.mu.Unlock()
		s.heartbeat.doing, s.heartbeat.describedAt = doing, time.Now()
	}
}
