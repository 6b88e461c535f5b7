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

func TestJudgeData(t *testing.T) {
	type ids = []uint64
	disputed := func(groups ...ids) guard.DataFinding {
		return guard.DataFinding{DataVerdict: guard.DataVerdict{Disputed: true}, Groups: groups}
	}
	identical := guard.DataVerdict{Identical: true}
	// Each letter of hashes is a voter's hash, and a dash a voter that does not respond.
	for name, c := range map[string]struct {
		hashes string
		known  guard.DataHistory
		want   guard.DataFinding
	}{
		"all agree":                     {"aaa", guard.DataHistory{}, guard.DataFinding{DataVerdict: identical, Confirmed: ids{0, 1, 2}}},
		"an independent majority":       {"aab", guard.DataHistory{Independent: ids{0, 1}}, guard.DataFinding{DataVerdict: guard.DataVerdict{Corrupt: ids{2}}, Confirmed: ids{0, 1}}},
		"a copy makes the majority":     {"aab", guard.DataHistory{Independent: ids{0, 2}}, disputed(ids{0, 1}, ids{2})},
		"nothing is known":              {"aab", guard.DataHistory{}, disputed(ids{0, 1}, ids{2})},
		"two copies against two":        {"abbaa", guard.DataHistory{Independent: ids{0, 1, 2}}, disputed(ids{0, 3, 4}, ids{1, 2})},
		"two and their copies, and one": {"aabaa", guard.DataHistory{Independent: ids{0, 1, 2}}, guard.DataFinding{DataVerdict: guard.DataVerdict{Corrupt: ids{2}}, Confirmed: ids{0, 1, 3, 4}}},
		"a copy, and one is down":       {"aa-", guard.DataHistory{Independent: ids{0}}, guard.DataFinding{DataVerdict: identical, Agreeing: ids{0, 1}}},
		"the corrupt one agrees":        {"aa-", guard.DataHistory{Corrupt: ids{1}}, guard.DataFinding{DataVerdict: identical, Agreeing: ids{0}}},
		"only the corrupt one differs":  {"ab-", guard.DataHistory{Corrupt: ids{1}}, guard.DataFinding{}},
		"a copy of the corrupt one":     {"abb", guard.DataHistory{Independent: ids{0}, Corrupt: ids{1}}, disputed(ids{0}, ids{2})},
	} {
		var samples []guard.DataSample
		for i := range uint64(len(c.hashes)) {
			if c.hashes[i] != '-' {
				samples = append(samples, guard.DataSample{ID: i, Hash: &guard.DataHash{Value: uint32(c.hashes[i])}})
			}
		}
		if got := guard.JudgeData(samples, len(c.hashes), c.known); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}
