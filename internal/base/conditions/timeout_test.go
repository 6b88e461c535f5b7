package conditions

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

func TestTimeoutsOfTheAPIServerAreExplained(t *testing.T) {
	const sets = "https://api.example.com/apis/apps/v1/statefulsets"
	for cause, want := range map[error]string{
		apierrors.NewTimeoutError("request did not complete", 0):                       writeTimedOut,
		&url.Error{Op: "Patch", URL: sets, Err: context.DeadlineExceeded}:              writeTimedOut,
		&url.Error{Op: "Get", URL: sets, Err: context.DeadlineExceeded}:                readTimedOut,
		&url.Error{Op: "Patch", URL: sets, Err: io.EOF}:                                `Patch "` + sets + `": EOF`,
		&url.Error{Op: "Get", URL: "http://agent/disk", Err: context.DeadlineExceeded}: `Get "http://agent/disk": context deadline exceeded`,
	} {
		if got := OneLine(fmt.Errorf("sync: %w", cause)); got != "sync: "+want {
			t.Errorf("%v is reported as %q, want %q", cause, got, want)
		}
	}
}
