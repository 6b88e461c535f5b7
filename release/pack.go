package main

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// packed is a file of an archive: one of this machine, or text.
type packed struct {
	name   string
	source string // a path; empty for text
	text   string
	mode   int64
}

// packedAt is the time of every file in an archive; zip knows none before 1980.
var packedAt = time.Date(1980, 1, 1, 0, 0, 0, 0, time.UTC)

func (f packed) open() (io.ReadCloser, int64, error) {
	if f.source == "" {
		return io.NopCloser(strings.NewReader(f.text)), int64(len(f.text)), nil
	}
	file, err := os.Open(f.source)
	if err != nil {
		return nil, 0, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, 0, errors.Join(err, file.Close())
	}
	return file, info.Size(), nil
}

// pluginScript makes quorate a plugin of kubectl. It is no link: krew unpacks none.
const pluginScript = "#!/bin/sh\nexec \"$(dirname \"$0\")/quorate\" \"$@\"\n"

// packCommandLine writes the archive of the command line and gives the file's name.
// kubectl-quorate beside quorate makes it a plugin of kubectl.
func packCommandLine(root, programs, out string, p platform) (string, error) {
	files := []packed{
		{name: "kubectl-quorate", text: pluginScript, mode: 0o755},
		{name: "quorate", source: filepath.Join(programs, "quorate"), mode: 0o755},
	}
	if p.os == "windows" {
		program := filepath.Join(programs, "quorate.exe")
		files = []packed{{name: "kubectl-quorate.exe", source: program, mode: 0o755}, {name: "quorate.exe", source: program, mode: 0o755}}
	}
	files = append(files, packed{name: noticesFile, source: filepath.Join(programs, noticesFile), mode: 0o644})
	if license := filepath.Join(root, licenseFile); exists(license) {
		files = append(files, packed{name: licenseFile, source: license, mode: 0o644})
	}
	name, write := fmt.Sprintf("quorate-%s-%s.tar.gz", p.os, p.arch), writeTarball
	if p.os == "windows" {
		name, write = fmt.Sprintf("quorate-%s-%s.zip", p.os, p.arch), writeZip
	}
	file, err := os.Create(filepath.Join(out, name))
	if err != nil {
		return "", fmt.Errorf("write the archive: %w", err)
	}
	if err := errors.Join(write(file, files), file.Close()); err != nil {
		return "", fmt.Errorf("write %s: %w", name, err)
	}
	return name, nil
}

const licenseFile = "LICENSE"

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

// writeTarball writes a tar.gz; the same files give the same bytes.
func writeTarball(to io.Writer, files []packed) error {
	compressed := gzip.NewWriter(to)
	archive := tar.NewWriter(compressed)
	for _, file := range files {
		content, size, err := file.open()
		if err != nil {
			return err
		}
		err = archive.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: file.name, Size: size, Mode: file.mode, ModTime: packedAt})
		if err == nil {
			_, err = io.Copy(archive, content)
		}
		if err := errors.Join(err, content.Close()); err != nil {
			return fmt.Errorf("pack %s: %w", file.name, err)
		}
	}
	return errors.Join(archive.Close(), compressed.Close())
}

// writeZip writes a zip; the same files give the same bytes.
func writeZip(to io.Writer, files []packed) error {
	archive := zip.NewWriter(to)
	for _, file := range files {
		header := &zip.FileHeader{Name: file.name, Method: zip.Deflate, Modified: packedAt}
		header.SetMode(os.FileMode(file.mode))
		entry, err := archive.CreateHeader(header)
		if err != nil {
			return fmt.Errorf("pack %s: %w", file.name, err)
		}
		content, _, err := file.open()
		if err != nil {
			return err
		}
		_, err = io.Copy(entry, content)
		if err := errors.Join(err, content.Close()); err != nil {
			return fmt.Errorf("pack %s: %w", file.name, err)
		}
	}
	return archive.Close()
}

// sum is a file's SHA-256 in hexadecimal.
func sum(file string) (string, error) {
	content, err := os.Open(file)
	if err != nil {
		return "", fmt.Errorf("sum up a file: %w", err)
	}
	hash := sha256.New()
	_, err = io.Copy(hash, content)
	if err := errors.Join(err, content.Close()); err != nil {
		return "", fmt.Errorf("sum up %s: %w", file, err)
	}
	return hex.EncodeToString(hash.Sum(nil)), nil
}

// writeSums writes SHA256SUMS, which sha256sum -c reads.
func writeSums(out string, files []string) error {
	var lines strings.Builder
	for _, name := range slices.Sorted(slices.Values(files)) {
		hash, err := sum(filepath.Join(out, name))
		if err != nil {
			return err
		}
		fmt.Fprintf(&lines, "%s  %s\n", hash, name)
	}
	if err := os.WriteFile(filepath.Join(out, "SHA256SUMS"), []byte(lines.String()), 0o644); err != nil {
		return fmt.Errorf("write the checksums: %w", err)
	}
	return nil
}
