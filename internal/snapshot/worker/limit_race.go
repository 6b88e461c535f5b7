//go:build race

package worker

// memoryFactor makes room for the race detector, whose shadow memory counts towards the limit.
const memoryFactor = 16
