package main

import (
	goversion "go/version"
	"path/filepath"
	"runtime"
	"strings"
)

// storePlan answers what an object store needs: VersityGW, which keeps buckets in
// folders and holds to conditional writes.
func storePlan(root string) (*plan, error) {
	module := filepath.Join(root, "test", "tools", "versitygw")
	version, err := pinned(module, "github.com/versity/versitygw")
	if err != nil {
		return nil, err
	}
	return &plan{
		dir: filepath.Join(root, "bin", "versitygw-"+strings.TrimPrefix(version, "v")),
		targets: []target{{
			name: "versitygw", version: version, module: module,
			pkg: "github.com/versity/versitygw/cmd/versitygw", flags: []string{"-ldflags=-s -w"},
		}},
	}, nil
}

// helmPlan answers what renders and installs a chart.
func helmPlan(root string) (*plan, error) {
	module := filepath.Join(root, "test", "tools", "helm")
	version, err := pinned(module, "helm.sh/helm/v4")
	if err != nil {
		return nil, err
	}
	return &plan{
		dir: filepath.Join(root, "bin", "helm"),
		targets: []target{{
			name: "helm", version: version, module: module, pkg: "helm.sh/helm/v4/cmd/helm",
			flags:   []string{"-ldflags=-s -w -X helm.sh/helm/v4/internal/version.version=" + version},
			release: helmRelease(version), conda: condaPackage{"kubernetes-helm", condaHelm},
		}},
	}, nil
}

// linterPlan returns the plan for golangci-lint. The linter cannot read packages of a newer Go
// than it was built with, so it is always built from source, into a folder for each Go minor.
func linterPlan(root string) (*plan, error) {
	const path = "github.com/golangci/golangci-lint/v2"
	module := filepath.Join(root, "test", "tools", "golangci-lint")
	version, err := pinned(module, path)
	if err != nil {
		return nil, err
	}
	return &plan{dir: filepath.Join(root, "bin", "golangci-lint-"+goversion.Lang(runtime.Version())), targets: []target{{
		name: "golangci-lint", version: version, module: module, pkg: path + "/cmd/golangci-lint", flags: []string{"-ldflags=-s -w"},
	}}}, nil
}

// actionlintPlan returns the plan for the checker of GitHub Actions workflows.
func actionlintPlan(root string) (*plan, error) {
	const path = "github.com/rhysd/actionlint"
	module := filepath.Join(root, "test", "tools", "actionlint")
	version, err := pinned(module, path)
	if err != nil {
		return nil, err
	}
	return &plan{dir: filepath.Join(root, "bin", "actionlint"), targets: []target{{
		name: "actionlint", version: version, module: module, pkg: path + "/cmd/actionlint", flags: []string{"-ldflags=-s -w"},
		conda: condaPackage{"actionlint", strings.TrimPrefix(version, "v")},
	}}}, nil
}

// commandPlan returns the plan for a command in test/cmd. Unlike go run, this program shows
// progress, and the first build takes minutes.
func commandPlan(root, name string) *plan {
	return &plan{
		dir:     filepath.Join(root, "bin", "cmd"),
		targets: []target{{name: name, module: filepath.Join(root, "test"), pkg: "./cmd/" + name, flags: []string{"-ldflags=-w"}, unstamped: true}},
	}
}
