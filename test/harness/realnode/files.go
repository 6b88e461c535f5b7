//go:build linux

package realnode

import (
	"cmp"
	"embed"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"text/template"

	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"
)

//go:embed files
var sources embed.FS

const (
	planeName = "plane"
	// volumes is how many claims the cluster can satisfy in its life.
	volumes = 150
)

// files writes what the programs read: configuration, certificates, scripts.
type files struct {
	options   Options
	claim     *claim
	authority *Authority
	templates *template.Template
	// kubeadm is nil unless kubeadm sets up the nodes.
	kubeadm *kubeadmValues
}

// values are what the templates name.
type values struct {
	addresses
	Dir, Cgroup, Name, Address string
	Pods, Domain               string
	IPv6                       bool
	AdmissionPlugins           []string
	Sandbox, CoreDNS           string
	PublicDNS                  string
	Volumes                    []string
	DNSReplicas                int
	Kubeadm                    *kubeadmValues
}

func newFiles(claim *claim, options Options) (*files, error) {
	authority, err := NewAuthority("nodes")
	if err != nil {
		return nil, err
	}
	templates, err := template.ParseFS(sources, "files/*")
	if err != nil {
		return nil, fmt.Errorf("read the templates: %w", err)
	}
	f := &files{options: options, claim: claim, authority: authority, templates: templates}
	folders := []string{planeName + "/pki/etcd", "images"}
	for _, volume := range f.values("").Volumes {
		folders = append(folders, "volumes/"+volume)
	}
	for _, folder := range folders {
		if err := os.MkdirAll(filepath.Join(claim.dir, folder), 0o755); err != nil {
			return nil, fmt.Errorf("make the cluster's folders: %w", err)
		}
	}
	return f, nil
}

func (f *files) values(name string) values {
	v := values{
		Dir: filepath.Join(f.claim.dir, name), Cgroup: f.claim.cgroup, Name: name,
		addresses: f.options.addresses(), IPv6: f.options.IPv6, Domain: cmp.Or(f.options.Domain, "cluster.local"),
		AdmissionPlugins: f.options.AdmissionPlugins,
		Sandbox:          pauseImage, CoreDNS: coreDNSImage, DNSReplicas: min(f.options.Nodes, 2), Kubeadm: f.kubeadm,
	}
	if f.options.site > 0 {
		v.PublicDNS = routerAddress
	}
	for n := range volumes {
		v.Volumes = append(v.Volumes, fmt.Sprintf("disk-%02d", n))
	}
	return v
}

// render writes templates into the folder of the machine.
func (f *files) render(v values, targets map[string]string) error {
	for target, source := range targets {
		var text strings.Builder
		if err := f.templates.ExecuteTemplate(&text, source, v); err != nil {
			return fmt.Errorf("write %s: %w", target, err)
		}
		if err := write(v.Dir, target, []byte(text.String())); err != nil {
			return err
		}
	}
	return nil
}

func write(dir, name string, content []byte) error {
	if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
		return fmt.Errorf("write %s: %w", name, err)
	}
	return nil
}

// addons are the manifests of what every cluster has.
func (f *files) addons() (string, error) {
	var text strings.Builder
	if err := f.templates.ExecuteTemplate(&text, "addons.yaml", f.values("")); err != nil {
		return "", fmt.Errorf("write the add-ons: %w", err)
	}
	return text.String(), nil
}

func (f *files) plane() error {
	v := f.values(planeName)
	if err := f.render(v, map[string]string{"plane.sh": "plane.sh"}); err != nil {
		return err
	}
	for name, subject := range map[string]Subject{
		"apiserver": {
			Name: "kube-apiserver", IPs: []string{v.Plane, v.apiService, "127.0.0.1"},
			DNS: []string{"kubernetes", "kubernetes.default", "kubernetes.default.svc"},
		},
		"admin":     {Name: "admin", Group: "system:masters"},
		"accounts":  {Name: "service-accounts"},
		"scheduler": {Name: "system:kube-scheduler"}, // The admission rules exempt it by this name.
	} {
		if err := f.pair(v.Dir, name, subject); err != nil {
			return err
		}
	}
	if err := writeEtcdCertificates(filepath.Join(v.Dir, "pki"), v.Plane); err != nil {
		return err
	}
	if _, err := f.kubeconfig(v.Dir, "scheduler", "https://"+v.apiServer()); err != nil {
		return err
	}
	_, err := f.kubeconfig(v.Dir, "admin", "https://"+v.apiServer())
	return err
}

// node writes a node's disk. The archives are what it loads when it first has power.
func (f *files) node(number int, archives []string) error {
	v := f.values(nodeName(number))
	v.Address, v.Pods = v.node(number), v.podNetwork(f.options.site, number)
	if err := os.MkdirAll(filepath.Join(v.Dir, "cni"), 0o755); err != nil {
		return fmt.Errorf("make the node's folders: %w", err)
	}
	err := f.render(v, map[string]string{
		"node.sh": "node.sh", "containerd.toml": "containerd.toml", "cni/pods.conflist": "pods.conflist",
		"kubelet.yaml": "kubelet.yaml", "kube-proxy.yaml": "kube-proxy.yaml",
	})
	if err != nil {
		return err
	}
	if err := write(v.Dir, "resolv.conf", nil); err != nil {
		return err
	}
	if err := write(v.Dir, "images", []byte(strings.Join(append(archives, ""), "\n"))); err != nil {
		return err
	}
	if f.kubeadm != nil {
		return f.render(v, map[string]string{"kubeadm.yaml": "kubeadm.yaml"})
	}
	for name, subject := range map[string]Subject{
		"kubelet":    {Name: "system:node:" + v.Name, Group: "system:nodes", DNS: []string{v.Name}, IPs: []string{v.Address}},
		"kube-proxy": {Name: "system:kube-proxy"},
	} {
		if err := f.pair(v.Dir, name, subject); err != nil {
			return err
		}
		if _, err := f.kubeconfig(v.Dir, name, "https://"+v.apiServer()); err != nil {
			return err
		}
	}
	return nil
}

// pair writes NAME.crt, NAME.key and the authority's ca.crt.
func (f *files) pair(dir, name string, subject Subject) error {
	pair, err := f.authority.Issue(subject)
	if err != nil {
		return err
	}
	for file, content := range map[string][]byte{name + ".crt": pair.Certificate, name + ".key": pair.Key, "ca.crt": f.authority.PEM} {
		if err := write(dir, file, content); err != nil {
			return err
		}
	}
	return nil
}

// kubeconfig writes NAME.kubeconfig, with a certificate of its own for the administrator, and answers its path.
func (f *files) kubeconfig(dir, name, server string) (string, error) {
	if _, err := os.Stat(filepath.Join(dir, name+".crt")); err != nil {
		if err := f.pair(dir, name, Subject{Name: "admin", Group: "system:masters"}); err != nil {
			return "", err
		}
	}
	const here = "nodes"
	config := api.Config{
		Clusters: map[string]*api.Cluster{here: {Server: server, CertificateAuthority: filepath.Join(dir, "ca.crt")}},
		AuthInfos: map[string]*api.AuthInfo{name: {
			ClientCertificate: filepath.Join(dir, name+".crt"), ClientKey: filepath.Join(dir, name+".key"),
		}},
		Contexts:       map[string]*api.Context{here: {Cluster: here, AuthInfo: name}},
		CurrentContext: here,
	}
	path := filepath.Join(dir, name+".kubeconfig")
	if err := clientcmd.WriteToFile(config, path); err != nil {
		return "", fmt.Errorf("write the kubeconfig of %s: %w", name, err)
	}
	return path, nil
}
