package render

import (
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard"
	"github.com/quorate/quorate/internal/member/agent"
)

// The containers of a member's pod, and of the seed pod.
const (
	// PrepareContainer decides whether and how the member may start.
	PrepareContainer = "prepare"
	// GuardContainer runs beside etcd, and answers the readiness probe at AgentPort.
	GuardContainer = "guard"
	EtcdContainer  = "etcd"
	SeedContainer  = "seed"
	AgentPort      = 8081
)

// Annotations of the pod template. A change of any of them starts a rolling update.
const (
	// OptionsAnnotation has a hash of etcd's options. The number of replicas is not one of
	// them, so scaling restarts no pod.
	OptionsAnnotation = "quorate.dev/options"
	// SpecOptionsAnnotation has the Hash of the options from spec.etcd.options that a pod runs with.
	SpecOptionsAnnotation = "quorate.dev/spec-options"
	// TrustAnnotation names the CAs that the members trust. etcd reloads certificates for each
	// connection, but reads CAs only when it starts.
	TrustAnnotation = "quorate.dev/trusted"
	// TokenKeyAnnotation has a hash of the key that signs tokens, which etcd reads only when it starts.
	TokenKeyAnnotation = "quorate.dev/token-key" //nolint:gosec // It names an annotation.
	// AgentImageAnnotation and EtcdImageAnnotation have the images that Quorate has asked for. An admission policy may
	// store other ones, such as those of a mirror.
	AgentImageAnnotation = "quorate.dev/agent-image"
	EtcdImageAnnotation  = "quorate.dev/etcd-image"
	// TemplateHashAnnotation has the TemplateHash of the manager that rendered the template.
	TemplateHashAnnotation = "quorate.dev/template"
	// TemplateHashPrefix tells a TemplateHash from an image.
	TemplateHashPrefix = "template:"
)

// CanaryAnnotation on a StatefulSet lists the changes that its Etcd is a canary for, so that a
// restarted manager knows them.
const CanaryAnnotation = "quorate.dev/tries"

const (
	clientPortName  = "client"
	peerPortName    = "peer"
	metricsPortName = "metrics"

	defaultUser int64 = 65532

	defaultGracePeriod = 30
	// preStopSeconds is how long etcd keeps serving in a deleted pod. Without that delay, a client
	// whose node has not heard of the deletion would connect to the pod and hang for 20 seconds.
	preStopSeconds = 5
)

// Params are the inputs of a pod template: the Etcd, and what depends on the live cluster.
type Params struct {
	Names
	AgentImage, EtcdImage string
	// Release is the release in EtcdImage, if it is known.
	Release guard.Release
	Quota   int64
	// TrustedCAs is the value of TrustAnnotation.
	TrustedCAs string
	// TokenKeyHash is the value of TokenKeyAnnotation.
	TokenKeyHash string
	// Options have passed Options.Check.
	Options Options
	// HostsFile mounts agent.HostsFile. etcd cannot start unless the agent has written that file.
	HostsFile bool
	// Defaults are those of ApplicableDefaults that the pods get.
	Defaults []Default
}

// TemplateHash changes when a new manager renders pods differently, even with the same images. Such
// a change reaches every Etcd, so it goes through a canary like a new image. It is computed from a
// sample, so nobody has to remember to change it.
var TemplateHash = sync.OnceValue(func() string {
	ref := v1alpha1.LocalRef{Name: "sample"}
	sample := &v1alpha1.Etcd{ObjectMeta: metav1.ObjectMeta{Name: "sample"}}
	sample.Spec.Etcd = &v1alpha1.EtcdConfig{
		ClientTLS: &v1alpha1.ClientTLS{ServerSecretRef: ref, ClientSecretRef: ref}, PeerTLS: &v1alpha1.PeerTLS{SecretRef: ref},
	}
	p := Params{Names: Names{sample}, Release: guard.ReleaseOf("1.0.0"), Quota: guard.DefaultQuota}
	p.Defaults = ApplicableDefaults(p.Names)
	sum := sha256.Sum256(mustJSON(podTemplate(p)))
	return fmt.Sprintf("%s%x", TemplateHashPrefix, sum[:8])
})

// mustJSON is for values whose types always marshal.
func mustJSON(v any) []byte {
	content, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return content
}

func podTemplate(p Params) corev1.PodTemplateSpec {
	sum := sha256.Sum256(mustJSON(etcdOptions(p.Names, p.Quota)))
	t := corev1.PodTemplateSpec{
		ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{}, Annotations: map[string]string{
			OptionsAnnotation: fmt.Sprintf("%x", sum[:8]), AgentImageAnnotation: p.AgentImage, EtcdImageAnnotation: p.EtcdImage,
		}},
		Spec: corev1.PodSpec{
			ServiceAccountName:           p.serviceAccount(),
			AutomountServiceAccountToken: new(false),
			EnableServiceLinks:           new(false),
			SecurityContext:              securityContext(p.podSettings()),
			InitContainers:               []corev1.Container{prepareContainer(p)},
			Containers:                   []corev1.Container{etcdContainer(p), guardContainer(p)},
			Volumes:                      volumes(p.Names),
		},
	}
	if p.TrustedCAs != "" {
		t.Annotations[TrustAnnotation] = p.TrustedCAs
	}
	if p.TokenKeyHash != "" {
		t.Annotations[TokenKeyAnnotation] = p.TokenKeyHash
	}
	if p.PeerTLS() == v1alpha1.PeerTLSPreparing {
		t.Annotations[PreparingAnnotation] = "true"
	}
	if len(p.Options) > 0 {
		t.Annotations[SpecOptionsAnnotation] = p.Options.Hash()
	}
	addPodSettings(&t, p.Names)
	addDefaults(&t, p)
	addPlacement(&t.Spec, p.Names)
	return t
}

func securityContext(s v1alpha1.PodSettings) *corev1.PodSecurityContext {
	ids := ptr.Deref(s.SecurityContext, v1alpha1.SecurityContext{})
	if !ids.AssignedByPlatform {
		user := cmp.Or(ids.RunAsUser, new(defaultUser))
		ids.RunAsUser, ids.RunAsGroup, ids.FSGroup = user, cmp.Or(ids.RunAsGroup, user), cmp.Or(ids.FSGroup, user)
	}
	return &corev1.PodSecurityContext{
		RunAsNonRoot: new(true), RunAsUser: ids.RunAsUser, RunAsGroup: ids.RunAsGroup, FSGroup: ids.FSGroup,
		FSGroupChangePolicy: new(corev1.FSGroupChangeOnRootMismatch),
		SeccompProfile:      &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
	}
}

func container(name, image string, command ...string) corev1.Container {
	return corev1.Container{
		Name: name, Image: image, Command: command,
		// The default for the tag latest is Always, which ignores images that were loaded onto the nodes.
		ImagePullPolicy:          corev1.PullIfNotPresent,
		Env:                      []corev1.EnvVar{{Name: "POD_NAME", ValueFrom: &corev1.EnvVarSource{FieldRef: &corev1.ObjectFieldSelector{FieldPath: "metadata.name"}}}},
		TerminationMessagePolicy: corev1.TerminationMessageFallbackToLogsOnError,
		SecurityContext: &corev1.SecurityContext{
			AllowPrivilegeEscalation: new(false), ReadOnlyRootFilesystem: new(true),
			Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
		},
	}
}

func agentContainer(p Params, name, verb, flag string) corev1.Container {
	out := container(name, p.AgentImage, "/quorate-guard", verb, "--config="+configDir+"/"+ConfigKey, "--etcd-config="+etcdConfigFile, flag)
	out.VolumeMounts, out.Resources = mounts(p.Names, true), agentResources(p.podSettings())
	if options := podOptions(p); len(options) > 0 {
		out.Env = append(out.Env, corev1.EnvVar{Name: agent.OptionsVariable, Value: string(mustJSON(options))})
	}
	if p.Settings().Auth != nil {
		out.Env = append(out.Env, corev1.EnvVar{Name: agent.LoginVariable, Value: loginDir})
	}
	out.Env = append(out.Env, reportVariables(p.Names)...)
	return out
}

var agentAddress = corev1.EnvVar{Name: agent.AddressVariable, Value: fmt.Sprintf("0.0.0.0:%d", AgentPort)}

// prepareContainer gets the release from the same template as etcd's image, so the two never differ.
func prepareContainer(p Params) corev1.Container {
	out := agentContainer(p, PrepareContainer, "prepare", "--termination-message="+corev1.TerminationMessagePathDefault)
	if p.Release.Known() {
		out.Env = append(out.Env, corev1.EnvVar{Name: agent.ReleaseVariable, Value: p.Release.String()})
	}
	out.Env = append(out.Env, agentAddress)
	if replaced := Strings(ptr.Deref(p.Etcd.Status.Lineage, v1alpha1.Lineage{}).Replaced); len(replaced) > 0 {
		out.Env = append(out.Env, corev1.EnvVar{Name: agent.ReplacedVariable, Value: strings.Join(replaced, ",")})
	}
	return out
}

// guardContainer is not a native sidecar, because the kubelet would start etcd only after it has
// seen the sidecar run, and it looks once a second.
func guardContainer(p Params) corev1.Container {
	out := agentContainer(p, GuardContainer, "serve", fmt.Sprintf("--bind-address=0.0.0.0:%d", AgentPort))
	out.Ports = []corev1.ContainerPort{{Name: "probe", ContainerPort: AgentPort}}
	out.ReadinessProbe = &corev1.Probe{
		ProbeHandler:  corev1.ProbeHandler{HTTPGet: &corev1.HTTPGetAction{Path: agent.WaitingProbePath, Port: intstr.FromString("probe")}},
		PeriodSeconds: 5, TimeoutSeconds: 5, FailureThreshold: 3,
	}
	if reportVariables(p.Names) != nil {
		out.ReadinessProbe.HTTPGet.Scheme = corev1.URISchemeHTTPS
	}
	return out
}

func etcdContainer(p Params) corev1.Container {
	out := container(EtcdContainer, p.EtcdImage, "etcd", "--config-file="+etcdConfigFile)
	out.VolumeMounts, out.Resources = mounts(p.Names, false), p.resourcesWith(defaultRequests)
	if p.HostsFile {
		out.VolumeMounts = append(out.VolumeMounts, corev1.VolumeMount{Name: runVolume, SubPath: agent.HostsFile, MountPath: "/etc/hosts", ReadOnly: true})
	}
	out.Ports = []corev1.ContainerPort{{Name: clientPortName, ContainerPort: p.clientPort()}, {Name: peerPortName, ContainerPort: p.peerPort()}}
	if port := p.Settings().MetricsPort; port != 0 {
		out.Ports = append(out.Ports, corev1.ContainerPort{Name: metricsPortName, ContainerPort: port})
	}
	return out
}

// evictableVolumesAnnotation lists the emptyDir volumes that do not keep the cluster autoscaler from removing a node.
const evictableVolumesAnnotation = "cluster-autoscaler.kubernetes.io/safe-to-evict-local-volumes"

// addPodSettings adds spec.pod.
func addPodSettings(t *corev1.PodTemplateSpec, n Names) {
	s := n.podSettings()
	maps.Copy(t.Labels, n.Labels())
	AddMetadata(&t.ObjectMeta, n, v1alpha1.ExtraMetadata{Labels: s.Labels, Annotations: s.Annotations})
	t.Annotations[evictableVolumesAnnotation] = strings.Trim(runVolume+","+t.Annotations[evictableVolumesAnnotation], ",")
	for k, v := range s.NodeSelector {
		if t.Spec.NodeSelector == nil {
			t.Spec.NodeSelector = map[string]string{}
		}
		t.Spec.NodeSelector[k] = string(v)
	}
	for _, tol := range s.Tolerations {
		t.Spec.Tolerations = append(t.Spec.Tolerations, corev1.Toleration{
			Key: tol.Key, Operator: corev1.TolerationOperator(tol.Operator), Value: tol.Value,
			Effect: corev1.TaintEffect(tol.Effect), TolerationSeconds: tol.TolerationSeconds,
		})
	}
	for _, secret := range s.ImagePullSecrets {
		t.Spec.ImagePullSecrets = append(t.Spec.ImagePullSecrets, corev1.LocalObjectReference{Name: secret.Name})
	}
	t.Spec.PriorityClassName = s.PriorityClassName
	t.Spec.TerminationGracePeriodSeconds = new(ptr.Deref(s.TerminationGracePeriodSeconds, defaultGracePeriod))
	if delay := min(preStopSeconds, *t.Spec.TerminationGracePeriodSeconds/2); delay > 0 {
		for i := range t.Spec.Containers { // The pod counts as serving only while the agent runs, too.
			t.Spec.Containers[i].Lifecycle = &corev1.Lifecycle{PreStop: &corev1.LifecycleHandler{Sleep: &corev1.SleepAction{Seconds: delay}}}
		}
	}
}
