package progress

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestTimeoutFollowsProgress(t *testing.T) {
	for name, tt := range map[string]struct {
		first, perSecond int64
		want             time.Duration
	}{
		"silent":              {want: time.Minute},
		"half the minimum":    {perSecond: MinRate / 2, want: 2 * time.Minute},
		"fast":                {perSecond: 2 * MinRate, want: time.Hour},
		"silent after a rush": {first: 1 << 30, want: time.Minute},
	} {
		synctest.Test(t, func(t *testing.T) {
			outer, cancel := WithTimeout(t.Context(), time.Minute)
			defer cancel()
			ctx, cancel := WithTimeout(outer, time.Hour)
			defer cancel()
			began, meter := time.Now(), Start(ctx, "testing", 0)
			meter.Add(tt.first)
			for ctx.Err() == nil && time.Since(began) < time.Hour {
				<-time.After(time.Second)
				meter.Add(tt.perSecond)
			}
			if got := time.Since(began); (got - tt.want).Abs() > 2*time.Second {
				t.Errorf("%s: ended after %s, want %s", name, got, tt.want)
			}
			if err := Explain(ctx, context.Canceled); errors.Is(err, ErrStalled) != (tt.want < time.Hour) {
				t.Errorf("%s: the error is %v", name, err)
			}
		})
	}
}

func TestReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got []string
		meter := Start(WithReports(t.Context(), 4*time.Second, func(r Report) { got = append(got, r.String()) }), "copying", 10<<20)
		for range 12 {
			<-time.After(time.Second)
			meter.Add(1 << 20)
		}
		want := []string{"copying: 4.0 MiB of 10 MiB, about 6s left", "copying: 8.0 MiB of 10 MiB, about 2s left", "copying: 12 MiB"}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestNoEstimateFromTheFirstBytes(t *testing.T) {
	got := Report{Step: "copying", Done: 4 << 10, Total: 2 << 30, Elapsed: time.Millisecond}.String()
	if want := "copying: 4.0 KiB of 2.0 GiB"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
