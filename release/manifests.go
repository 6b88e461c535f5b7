package main

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"sigs.k8s.io/kustomize/api/krusty"
	"sigs.k8s.io/kustomize/api/types"
	"sigs.k8s.io/kustomize/kyaml/filesys"
	"sigs.k8s.io/yaml"
)

// manifests renders manifests/default of the repository with the release's image, for
// kubectl apply -f.
func (r release) manifests(repository fs.FS) ([]byte, error) {
	memory := filesys.MakeFsInMemory()
	err := fs.WalkDir(repository, "manifests", func(name string, each fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".yaml" || !each.Type().IsRegular() {
			return err
		}
		content, err := fs.ReadFile(repository, name)
		if err != nil {
			return err
		}
		return memory.WriteFile("/"+name, content)
	})
	if err != nil {
		return nil, fmt.Errorf("read the manifests: %w", err)
	}
	overlay, err := yaml.Marshal(types.Kustomization{
		Resources: []string{"../manifests/default"},
		Images:    []types.Image{{Name: "quorate", NewName: r.repository(), NewTag: r.version}},
	})
	if err != nil {
		return nil, fmt.Errorf("name the image: %w", err)
	}
	if err := memory.WriteFile("/release/kustomization.yaml", overlay); err != nil {
		return nil, fmt.Errorf("name the image: %w", err)
	}
	rendered, err := krusty.MakeKustomizer(krusty.MakeDefaultOptions()).Run(memory, "/release")
	if err != nil {
		return nil, fmt.Errorf("render manifests/default: %w", err)
	}
	// The Deployments go last. A manager that started during a slow apply would create its missing policy
	// itself, and a server-side apply would then fail with a conflict.
	for _, object := range rendered.Resources() {
		if object.GetKind() != "Deployment" {
			continue
		}
		if err := errors.Join(rendered.Remove(object.CurId()), rendered.Append(object)); err != nil {
			return nil, fmt.Errorf("order the manifests: %w", err)
		}
	}
	content, err := rendered.AsYaml()
	if err != nil {
		return nil, fmt.Errorf("write the rendered manifests: %w", err)
	}
	if !strings.Contains(string(content), "image: "+r.image()+"\n") {
		return nil, fmt.Errorf("render manifests/default: no container has the image %s", r.image())
	}
	heading := "# Quorate " + r.version + ": kubectl apply -f install.yaml\n"
	if r.Registry == "" {
		heading += "# Its image " + r.image() + " is published nowhere yet. Load it into the cluster first:\n" +
			"#   kind load image-archive quorate-image-linux-amd64.tar    # or: k3d image import\n"
	}
	return append([]byte(heading), content...), nil
}
