package main

import (
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// progress tells what is being built or downloaded, and for how long: on a terminal in one
// line that is redrawn, elsewhere in a new line now and then.
type progress struct {
	out      io.Writer
	terminal bool
	every    time.Duration
}

func newProgress(out io.Writer) *progress {
	if file, ok := out.(*os.File); ok && os.Getenv("TERM") != "dumb" {
		if info, err := file.Stat(); err == nil && info.Mode()&os.ModeCharDevice != 0 {
			return &progress{out: out, terminal: true, every: time.Second}
		}
	}
	return &progress{out: out, every: 10 * time.Second}
}

// step is one binary in the making.
type step struct {
	show       *progress
	name       string
	doing      string // such as "building"
	did        string // such as "built"
	began      time.Time
	downloaded atomic.Int64 // modules
	compiled   atomic.Int64 // packages; what the build cache holds is not counted
	received   atomic.Int64 // bytes
	expected   atomic.Int64 // bytes; 0 or less if nobody knows
	done       chan struct{}
	ended      sync.WaitGroup
}

func (p *progress) start(name, doing, did string) *step {
	s := &step{show: p, name: name, doing: doing, did: did, began: time.Now(), done: make(chan struct{})}
	fmt.Fprint(p.out, p.line(s.name+": "+s.doing))
	s.ended.Go(s.tick)
	return s
}

func (s *step) tick() {
	ticker := time.NewTicker(s.show.every)
	defer ticker.Stop()
	for {
		select {
		case <-s.done:
			return
		case <-ticker.C:
			fmt.Fprint(s.show.out, s.show.line(s.text(time.Since(s.began))))
		}
	}
}

func (s *step) text(since time.Duration) string {
	text := fmt.Sprintf("%s: %s for %s", s.name, s.doing, since.Round(time.Second))
	if n := s.downloaded.Load(); n > 0 {
		text += fmt.Sprintf(", %d modules downloaded", n)
	}
	if n := s.compiled.Load(); n > 0 {
		text += fmt.Sprintf(", %d packages compiled", n)
	}
	if n := s.received.Load(); n > 0 {
		text += fmt.Sprintf(", %d MB", n/1e6)
		if of := s.expected.Load(); of > 0 {
			text += fmt.Sprintf(" of %d", of/1e6)
		}
	}
	return text
}

// end closes the step's line. A failure is the caller's to report.
func (s *step) end(err error) {
	close(s.done)
	s.ended.Wait()
	verdict := s.did + " in"
	if err != nil {
		verdict = "failed after"
	}
	text := fmt.Sprintf("%s: %s %s", s.name, verdict, time.Since(s.began).Round(time.Second))
	if s.show.terminal {
		text += "\n"
	}
	fmt.Fprint(s.show.out, s.show.line(text))
}

// line is the text as it goes out: over the line before on a terminal.
func (p *progress) line(text string) string {
	if p.terminal {
		return "\r\x1b[K" + text
	}
	return text + "\n"
}
