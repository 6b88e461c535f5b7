package guard_test

import (
	"reflect"
	"testing"

	"github.com/quorate/quorate/guard"
)

func TestCompareData(t *testing.T) {
	hashed := func(value uint32) guard.DataSample {
		return guard.DataSample{Before: 10, After: 10, Hash: &guard.DataHash{Value: value}}
	}
	at := func(before, after int64, s guard.DataSample) guard.DataSample {
		s.Before, s.After = before, after
		return s
	}
	unhashed, compacted := guard.DataSample{Before: 10, After: 10}, guard.DataSample{Before: 10, After: 10, Hash: &guard.DataHash{Value: 2, Compacted: 5}}
	last := func(id uint64) guard.DataVerdict { return guard.DataVerdict{Corrupt: []uint64{id}} }
	for name, c := range map[string]struct {
		samples []guard.DataSample
		voters  int
		want    guard.DataVerdict
	}{
		"identical":                   {[]guard.DataSample{hashed(1), hashed(1), hashed(1)}, 3, guard.DataVerdict{Identical: true}},
		"identical under writes":      {[]guard.DataSample{at(10, 14, hashed(1)), at(11, 13, hashed(1)), at(13, 13, hashed(1))}, 3, guard.DataVerdict{Identical: true}},
		"another hash":                {[]guard.DataSample{hashed(2), hashed(1), hashed(1)}, 3, last(0)},
		"lost revisions":              {[]guard.DataSample{hashed(1), hashed(1), at(9, 9, unhashed)}, 3, last(2)},
		"extra revisions":             {[]guard.DataSample{hashed(1), at(11, 11, hashed(1)), hashed(1)}, 3, last(1)},
		"three hashes":                {[]guard.DataSample{hashed(1), hashed(2), hashed(3)}, 3, guard.DataVerdict{Disputed: true}},
		"two members":                 {[]guard.DataSample{hashed(1), hashed(2)}, 2, guard.DataVerdict{Disputed: true}},
		"two of five are no majority": {[]guard.DataSample{hashed(1), hashed(1), hashed(2)}, 5, guard.DataVerdict{Disputed: true}},
		"two of five are wrong":       {[]guard.DataSample{hashed(2), hashed(1), hashed(1), hashed(2), hashed(1)}, 5, guard.DataVerdict{Corrupt: []uint64{0, 3}}},
		"a compaction in between":     {[]guard.DataSample{hashed(1), hashed(1), compacted}, 3, guard.DataVerdict{}},
		"equal revisions alone":       {[]guard.DataSample{unhashed, unhashed, unhashed}, 3, guard.DataVerdict{}},
		"different revisions alone":   {[]guard.DataSample{unhashed, unhashed, at(9, 9, unhashed)}, 3, guard.DataVerdict{Disputed: true}},
	} {
		for i := range c.samples {
			c.samples[i].ID = uint64(i) //nolint:gosec // an index
		}
		if got := guard.CompareData(c.samples, c.voters); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
