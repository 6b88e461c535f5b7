package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/quorate/quorate/internal/operate"
)

// person is who is asked, on the standard error.
type person struct {
	in  *bufio.Reader
	err io.Writer
}

func newPerson(in io.Reader, err io.Writer) *person { return &person{bufio.NewReader(in), err} }

var (
	errDeclined = errors.New("declined; nothing was changed")
	errStopped  = errors.New("interrupted; nothing was changed")
	errUnasked  = errors.New("nobody answered; nothing was changed")
)

// agree asks a question that only y or yes answers in the affirmative.
func (p *person) agree(question string) error {
	answer, err := p.ask(question + " [y/N] ")
	if errors.Is(err, errUnasked) {
		return fmt.Errorf("%w. Give --yes to skip the question", err)
	}
	if err != nil {
		return err
	}
	if a := strings.ToLower(answer); a != "y" && a != "yes" {
		return errDeclined
	}
	return nil
}

// confirm wants a name repeated: the one given, else one that is typed.
func (p *person) confirm(name, given, question string) error {
	typed := given
	if given == "" {
		var err error
		typed, err = p.ask(question)
		if errors.Is(err, errUnasked) {
			return fmt.Errorf("%w. Give the name with --confirm", err)
		}
		if err != nil {
			return err
		}
	}
	return operate.Confirm("cluster", name, typed)
}

// ask gives one line. An end without a line is nobody's answer.
func (p *person) ask(question string) (string, error) {
	if _, err := fmt.Fprint(p.err, question); err != nil {
		return "", fmt.Errorf("ask: %w", err)
	}
	line, err := p.in.ReadString('\n')
	if errors.Is(err, errStopped) {
		_, _ = fmt.Fprintln(p.err)
		return "", err
	}
	if errors.Is(err, io.EOF) && line == "" {
		_, _ = fmt.Fprintln(p.err)
		return "", errUnasked
	}
	if err != nil && !errors.Is(err, io.EOF) {
		return "", fmt.Errorf("read the answer: %w", err)
	}
	return strings.TrimSpace(line), nil
}

// interruptible is an input whose reads end with a context. The program handles Ctrl-C by
// itself, so a read of the terminal would go on, and take the next line for its answer.
type interruptible struct {
	ctx context.Context
	in  io.Reader
}

func (r interruptible) Read(p []byte) (int, error) {
	var (
		n   int
		err error
	)
	// A read that is given up goes on until the process ends, and must not write to p.
	own, done := make([]byte, len(p)), make(chan struct{})
	go func() {
		defer close(done)
		n, err = r.in.Read(own)
	}()
	select {
	case <-done:
	case <-r.ctx.Done():
	}
	if r.ctx.Err() != nil {
		return 0, errStopped
	}
	return copy(p, own[:n]), err
}
