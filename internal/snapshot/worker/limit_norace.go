//go:build !race

package worker

// memoryFactor multiplies the memory limit. It is higher under the race detector.
const memoryFactor = 1
