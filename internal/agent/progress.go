package agent

import (
	"context"
	"encoding/json"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/quorate/quorate/internal/progress"
)

const progressPath = "/progress"

// ServeProgress answers AskProgress with the progress under the returned context, until stop is called.
// If the address cannot be served, the controller shows no progress.
func ServeProgress(ctx context.Context, address string) (_ context.Context, stop func()) {
	var latest atomic.Pointer[progress.Report]
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+progressPath, func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(latest.Load()) // The client may have gone.
	})
	server := &http.Server{Addr: address, Handler: mux, ReadHeaderTimeout: headerTimeout}
	go func() { _ = server.ListenAndServe() }()
	return progress.WithReports(ctx, time.Second, func(r progress.Report) { latest.Store(&r) }), func() { _ = server.Close() }
}

// AskProgress returns the latest report of the pod at host:port, which is zero before the first.
func AskProgress(ctx context.Context, client *http.Client, address string) (report progress.Report, err error) {
	err = askAgent(ctx, client, address, progressPath, &report)
	return report, err
}
