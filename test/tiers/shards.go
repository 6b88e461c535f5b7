package tiers

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
)

// ShardVariable selects a part of a matrix whose cases run one after the other. 2/5 is the
// second of five parts, which five processes can run at the same time.
const ShardVariable = "QUORATE_SHARD"

// SeedVariable repeats a matrix's random choice of cases. Shards need the same seed to divide the same choice.
const SeedVariable = "QUORATE_CRASH_SEED"

// Shard returns the cases that ShardVariable selects, or all if it is not set. The parts of one
// list have no case in common, and together they have every case.
func Shard[T any](t testing.TB, cases []T) []T {
	t.Helper()
	index, count, err := parseShard(os.Getenv(ShardVariable))
	if err != nil {
		t.Fatal(err)
	}
	var part []T
	for i := index - 1; i < len(cases); i += count {
		part = append(part, cases[i])
	}
	return part
}

func parseShard(text string) (index, count int, err error) {
	if text == "" {
		return 1, 1, nil
	}
	before, after, _ := strings.Cut(text, "/")
	index, badIndex := strconv.Atoi(before)
	count, badCount := strconv.Atoi(after)
	if badIndex != nil || badCount != nil || index < 1 || index > count {
		return 0, 0, fmt.Errorf("%s=%s: give I/N with I from 1 to N, such as 2/5", ShardVariable, text)
	}
	return index, count, nil
}
