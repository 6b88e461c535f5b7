package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/quorate/quorate/internal/base/screen"
	"github.com/quorate/quorate/internal/operate"
)

// Person is who is asked, on the standard error.
type Person struct {
	in *bufio.Reader
	// Out is where questions and progress go.
	Out io.Writer
}

// NewPerson asks on err, and reads the answers from in.
func NewPerson(in io.Reader, err io.Writer) *Person { return &Person{bufio.NewReader(in), err} }

var (
	errDeclined = errors.New("declined; nothing was changed")
	ErrStopped  = errors.New("interrupted; nothing was changed")
	errUnasked  = errors.New("no answer on standard input; nothing was changed")
)

// Agree asks a question that only y or yes answers in the affirmative.
func (p *Person) Agree(question string) error {
	answer, err := p.prompt(question + " [y/N] ")
	if errors.Is(err, errUnasked) {
		return fmt.Errorf("%w. Use --yes to skip the prompt", err)
	}
	if err != nil {
		return err
	}
	if a := strings.ToLower(answer); a != "y" && a != "yes" {
		return errDeclined
	}
	return nil
}

// Confirmation is a question, and then a request to repeat a cluster's name.
type Confirmation struct {
	Question, NameRequest, Name string
	// IsAgreed and GivenName are the answers of the flags --yes and --confirm.
	IsAgreed  bool
	GivenName string
}

// Confirm asks for the answers that no flag has given. If nobody answers, the error names all flags that are missing.
func (p *Person) Confirm(c Confirmation) (err error) {
	if !c.IsAgreed {
		err = p.Agree(c.Question)
	}
	typed := c.GivenName
	switch {
	case errors.Is(err, errUnasked) && typed == "":
		return fmt.Errorf("%w, and --confirm to pass the name", err)
	case err == nil && typed == "":
		if typed, err = p.prompt(c.NameRequest); errors.Is(err, errUnasked) {
			return fmt.Errorf("%w. Use --confirm to pass the name", err)
		}
	}
	if err != nil {
		return err
	}
	return operate.Confirm("cluster", c.Name, typed)
}

// prompt gives one line. An end without a line is nobody's answer.
func (p *Person) prompt(question string) (string, error) {
	if _, err := fmt.Fprint(p.Out, question); err != nil {
		return "", fmt.Errorf("print the prompt: %w", err)
	}
	line, err := p.in.ReadString('\n')
	screen.Answered(p.Out)
	if errors.Is(err, ErrStopped) {
		_, _ = fmt.Fprintln(p.Out)
		return "", err
	}
	if errors.Is(err, io.EOF) && line == "" {
		_, _ = fmt.Fprintln(p.Out)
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

// Interruptible returns an input whose reads fail with ErrStopped once the context ends.
func Interruptible(ctx context.Context, in io.Reader) io.Reader { return interruptible{ctx, in} }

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
		return 0, ErrStopped
	}
	return copy(p, own[:n]), err
}
