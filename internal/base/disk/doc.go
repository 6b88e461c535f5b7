// Package disk replaces files for good, and while others read them, on Windows as on Unix, and
// keeps what lies on a disk for a while private, within bounds and not for longer than its process.
package disk
