// Command download prints what a URL returns. It takes the place of curl in an image that has only
// static programs, because BusyBox's wget copies in pieces of 4 KiB and would slow the script down.
package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"
)

const timeout = 30 * time.Minute

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "download:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	if len(args) != 1 {
		return errors.New("want one URL")
	}
	response, err := (&http.Client{Timeout: timeout}).Get(args[0])
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }() // It is only read.
	if response.StatusCode != http.StatusOK {
		return errors.New(response.Status)
	}
	// The wrapper hides ReadFrom, which would copy with a smaller buffer.
	_, err = io.CopyBuffer(struct{ io.Writer }{os.Stdout}, response.Body, make([]byte, 1<<20))
	return err
}
