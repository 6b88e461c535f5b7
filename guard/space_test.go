package guard_test

import (
	"testing"
	"time"

	"github.com/quorate/quorate/guard"
)

func TestNextToDefragment(t *testing.T) {
	for name, c := range map[string]struct {
		// mib has size and use of each member, of a quota of 1000. The first one leads, and one without a size is ill.
		mib  [][2]int64
		full bool
		want uint64
	}{
		"a follower first":            {[][2]int64{{400, 100}, {400, 100}, {400, 100}}, false, 2},
		"the leader last":             {[][2]int64{{400, 100}, {100, 100}, {100, 100}}, false, 1},
		"too little is free":          {[][2]int64{{400, 300}, {400, 300}, {400, 300}}, false, 0},
		"too small to matter":         {[][2]int64{{90, 1}, {90, 1}, {90, 1}}, false, 0},
		"a member is ill":             {[][2]int64{{400, 100}, {400, 100}, {}}, false, 0},
		"nobody to spare":             {[][2]int64{{400, 100}}, false, 0},
		"full, with nobody to spare":  {[][2]int64{{1000, 800}}, true, 1},
		"full, and it would not help": {[][2]int64{{1000, 950}}, true, 0},
	} {
		var members []guard.Member
		for i, m := range c.mib {
			members = append(members, guard.Member{ID: uint64(i + 1), Leader: i == 0, Started: true, Healthy: m[0] > 0, DatabaseSize: m[0] << 20, DatabaseInUse: m[1] << 20})
		}
		if got, _ := guard.NextToDefragment(members, 1000<<20, c.full); got.ID != c.want {
			t.Errorf("%s: got member %d, want %d", name, got.ID, c.want)
		}
	}
}

// History that is compacted every hour is no growth. Keys that stay are told a day ahead.
func TestGrowth(t *testing.T) {
	const quota = 6000
	for perMinute, want := range map[int64]bool{0: false, 1: true} {
		var g guard.Growth
		var ahead time.Duration
		for minute := int64(1); minute < quota && ahead == 0; minute++ {
			if _, soon := g.Observe(time.Unix(60*minute, 0), 1+minute*perMinute+minute%60*20, quota); soon {
				ahead = time.Duration(quota-minute) * time.Minute
			}
		}
		if want && (ahead < 24*time.Hour || ahead > 28*time.Hour) || !want && ahead != 0 {
			t.Errorf("with %d a minute, the warning comes %s ahead", perMinute, ahead)
		}
	}
}

func TestInWindow(t *testing.T) {
	at := time.Date(2030, 1, 2, 4, 30, 0, 0, time.FixedZone("", 3600)) // 03:30 UTC
	for window, want := range map[string]bool{
		"": true, "03:30-03:31": true, "02:00-03:30": false, "04:00-05:00": false, "22:00-04:00": true, "22:00-03:00": false, "03:00-01:00": true, "12:00-12:00": true,
	} {
		if got := guard.InWindow(window, at); got != want {
			t.Errorf("%q: %t, want %t", window, got, want)
		}
	}
}
