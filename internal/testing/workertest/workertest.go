// Package workertest lets a test program stand in for quorate as the child of a snapshot.Worker.
package workertest

import (
	"os"
	"testing"

	"github.com/quorate/quorate/internal/snapshot"
	"github.com/quorate/quorate/internal/snapshot/worker"
)

// Main serves the worker's job if the program was started as its child, and otherwise runs the tests.
func Main(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == snapshot.Role {
		os.Exit(worker.Serve(os.Stdin, os.Stdout))
	}
	os.Exit(m.Run())
}
