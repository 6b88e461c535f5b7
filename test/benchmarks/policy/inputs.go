package main

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
)

// writeInputs writes files of Etcds, GitOps trees and directories of AdmissionRules. Each name ends with its size.
func writeInputs(dir string, random *rand.Rand) error {
	files := map[string]string{}
	for _, count := range []int{1, 100, 1000} {
		var documents []string
		for i := range count {
			documents = append(documents, etcd(fmt.Sprintf("db-%d", i), random))
		}
		files[fmt.Sprintf("etcds-%d.yaml", count)] = strings.Join(documents, "---\n")
	}
	for _, count := range []int{1000, 10000} {
		for i := range count / 5 {
			for name, text := range application(fmt.Sprintf("app-%d", i), random) {
				files[fmt.Sprintf("tree-%d/team-%d/app-%d/%s", count, i/20, i, name)] = text
			}
		}
	}
	for _, count := range []int{10, 100} {
		for i := range count {
			stem := fmt.Sprintf("rules-%d/rule-%d", count, i)
			files[stem+".yaml"], files[stem+"_test.yaml"] = fmt.Sprintf(rule, i), fmt.Sprintf(cases, i)
		}
	}
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}

func etcd(name string, random *rand.Rand) string {
	text := fmt.Sprintf("apiVersion: quorate.dev/v1alpha1\nkind: Etcd\nmetadata:\n  name: %s\n  labels:\n    team: team-%d\n"+
		"spec:\n  replicas: %d\n  storage:\n    size: %dGi\n", name, random.IntN(50), 3+2*random.IntN(2), 16+random.IntN(50))
	return text + []string{
		"",
		"  etcd:\n    tls: {}\n",
		"  deletionProtection: true\n  etcd:\n    version: 3.6.16\n    tls: {}\n",
	}[random.IntN(3)]
}

// application returns five files: a Deployment, a Service, a ConfigMap, one custom resource, and a kustomization that lists them.
func application(name string, random *rand.Rand) map[string]string {
	custom := fmt.Sprintf(helmRelease, name, random.IntN(20))
	if random.IntN(4) == 0 {
		custom = etcd(name, random)
	}
	return map[string]string{
		"deployment.yaml":    fmt.Sprintf(deployment, name, 1+random.IntN(5), random.IntN(100)),
		"service.yaml":       fmt.Sprintf(service, name),
		"config.yaml":        fmt.Sprintf(configMap, name, random.Int()),
		"custom.yaml":        custom,
		"kustomization.yaml": kustomization,
	}
}

const deployment = `apiVersion: apps/v1
kind: Deployment
metadata:
  name: %[1]s
  labels:
    app: %[1]s
spec:
  replicas: %[2]d
  selector:
    matchLabels:
      app: %[1]s
  template:
    metadata:
      labels:
        app: %[1]s
    spec:
      containers:
      - name: server
        image: registry.example.com/%[1]s:v1.%[3]d.0
        args: [--port=8080]
        ports:
        - {name: http, containerPort: 8080}
        envFrom:
        - configMapRef: {name: %[1]s}
        readinessProbe:
          httpGet: {path: /readyz, port: http}
        resources:
          requests: {cpu: 100m, memory: 128Mi}
          limits: {memory: 256Mi}
`

const service = `apiVersion: v1
kind: Service
metadata:
  name: %[1]s
spec:
  selector:
    app: %[1]s
  ports:
  - {name: http, port: 80, targetPort: http}
`

const configMap = `apiVersion: v1
kind: ConfigMap
metadata:
  name: %s
data:
  LOG_LEVEL: info
  SEED: "%d"
`

const helmRelease = `apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: %s
spec:
  interval: 10m
  chart:
    spec:
      chart: cache
      version: 1.%d.0
      sourceRef: {kind: HelmRepository, name: charts}
  values:
    replicas: 2
`

const kustomization = `apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [deployment.yaml, service.yaml, config.yaml, custom.yaml]
`

const rule = `apiVersion: quorate.dev/v1alpha1
kind: AdmissionRule
metadata:
  name: rule-%d
spec:
  resource: etcds
  expression: self.spec.replicas >= 3 || self.metadata.name == 'small-%[1]d'
  message: An Etcd needs three members.
`

const cases = `rule: rule-%d
cases:
- {name: few, new: {spec: {replicas: 1}}, expect: deny}
- {name: enough, new: {spec: {replicas: 3}}, expect: allow}
`
