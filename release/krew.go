package main

import (
	"fmt"
	"path/filepath"
	"strings"

	"sigs.k8s.io/yaml"
)

// krewPlugin is a manifest of krew, the package manager of kubectl's plugins.
type krewPlugin struct {
	APIVersion string            `json:"apiVersion"`
	Kind       string            `json:"kind"`
	Metadata   map[string]string `json:"metadata"`
	Spec       krewSpec          `json:"spec"`
}

type krewSpec struct {
	Version          string         `json:"version"`
	Homepage         string         `json:"homepage"`
	ShortDescription string         `json:"shortDescription"`
	Description      string         `json:"description"`
	Platforms        []krewPlatform `json:"platforms"`
}

type krewPlatform struct {
	Selector krewSelector `json:"selector"`
	URI      string       `json:"uri"`
	SHA256   string       `json:"sha256"`
	Bin      string       `json:"bin"`
	Files    []krewFile   `json:"files"`
}

type krewSelector struct {
	MatchLabels map[string]string `json:"matchLabels"`
}

type krewFile struct {
	From string `json:"from"`
	To   string `json:"to"`
}

// krew writes the manifest for the release's archives, which are in out.
func (r release) krew(out string, archives map[platform]string) ([]byte, error) {
	plugin := krewPlugin{
		APIVersion: "krew.googlecontainertools.github.com/v1alpha2",
		Kind:       "Plugin",
		Metadata:   map[string]string{"name": "quorate"},
		Spec: krewSpec{
			Version:          r.semantic(),
			Homepage:         "https://github.com/quorate/quorate",
			ShortDescription: "Keep etcd clusters quorate while people change them",
			Description: "Explains why a change to an etcd cluster is refused (kubectl quorate why),\n" +
				"checks an installation of Quorate (doctor), tests its rules (policy),\n" +
				"and backs up and restores etcd.\n",
		},
	}
	for _, p := range r.platforms {
		hash, err := sum(filepath.Join(out, archives[p]))
		if err != nil {
			return nil, err
		}
		program := "quorate"
		if p.os == "windows" {
			program = "quorate.exe"
		}
		files := []krewFile{{program, "."}, {noticesFile, "."}}
		if r.licensed {
			files = append(files, krewFile{licenseFile, "."})
		}
		plugin.Spec.Platforms = append(plugin.Spec.Platforms, krewPlatform{
			Selector: krewSelector{map[string]string{"os": p.os, "arch": p.arch}},
			URI:      r.address(archives[p]), SHA256: hash, Bin: program, Files: files,
		})
	}
	content, err := yaml.Marshal(plugin)
	if err != nil {
		return nil, fmt.Errorf("write the manifest of krew: %w", err)
	}
	var text strings.Builder
	if r.Downloads == "" {
		text.WriteString("# The archives are published nowhere yet. From the folder of the release, on Linux:\n" +
			"#   kubectl krew install --manifest=quorate.yaml --archive=quorate-linux-amd64.tar.gz\n")
	}
	text.Write(content)
	return []byte(text.String()), nil
}
