package diagnose

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/shell"
	"github.com/quorate/quorate/guard/startup"
)

type object = map[string]any

func toJSON(value any) string {
	text, _ := json.Marshal(value) // The values are plain data.
	return string(text)
}

func (o *Observed) kubectl(verb string, args ...string) string {
	return shell.Command(slices.Concat([]string{"kubectl"}, strings.Fields(verb), []string{"-n", o.Object.Namespace}, args)...)
}

func (o *Observed) setRef() string { return "statefulset/" + o.Set.Name }

func (o *Observed) logs(text string, pod *corev1.Pod) steps {
	return run(text, o.kubectl("logs", pod.Name, "-c", startup.OfPod(pod).Container.Name, "--tail=20"))
}

func (o *Observed) await(text, condition string) steps {
	return run(text, o.kubectl("wait", "externaletcd/"+o.Object.Name, "--for=condition="+condition, "--timeout=10m"))
}

// readAgain is the last step wherever the next one depends on what happens.
var readAgain = do("Read this status again in a minute for the next steps")

// emptyPods returns the steps that give pods new volumes. A PVC is deleted first, and stays until its pod has gone.
func (o *Observed) emptyPods(pods []*corev1.Pod, needsOverride bool) (all steps) {
	var pvcRefs, podRefs []string
	for _, pod := range pods {
		podRefs = append(podRefs, "pod/"+pod.Name)
		for _, pvc := range o.pvcsOf(pod.Name) {
			pvcRefs = append(pvcRefs, "pvc/"+pvc.Name)
		}
	}
	if needsOverride {
		all = o.override("Allow the deletion of this data", slices.Concat(pvcRefs, podRefs)...)
	}
	if len(pvcRefs) > 0 {
		all = append(all, run("Delete the data", o.kubectl("delete", append(pvcRefs, "--wait=false")...))...)
	} else if !startup.IsEphemeral(o.Set) {
		all = append(all, do("Delete the data directory of "+named("pod", namesOf(pods))+" on its volume")...)
	}
	return append(all, run("Restart "+named("pod", namesOf(pods))+" without data", o.kubectl("delete", podRefs...))...)
}

func (o *Observed) override(text string, refs ...string) steps {
	return run(text, o.kubectl("annotate", slices.Concat(refs, []string{v1alpha1.AnnotationSkipProtection + "=true", "--overwrite"})...))
}

// key returns the first of some keys that the Secret of spec.credentialsRef has.
func (o *Observed) key(keys ...string) string {
	key, _ := find(keys, func(key string) bool { return slices.Contains(o.CredentialKeys, key) })
	return key
}

func (o *Observed) clientURL(pod *corev1.Pod) string {
	url, _ := startup.ClientURL(pod, o.Object.Spec.CARef.Name != "" || o.key("ca.crt", "tls.crt", "cert.pem") != "")
	return url
}

// etcdctl returns a command that runs etcdctl against the member in a pod. No password is part of it, or of any process's arguments.
func (o *Observed) etcdctl(pod *corev1.Pod, args ...string) string {
	start, url := startup.OfPod(pod), o.clientURL(pod)
	usesTLS, password := strings.HasPrefix(url, "https:"), passwordInPod(start)
	if name := o.Object.Spec.CredentialsRef.Name; name != "" && name != secretOfPassword(pod) { // The pod's may be out of date.
		password = ""
	}
	if password == "" && (usesTLS || o.key("password", v1alpha1.KeyRootPassword) != "") {
		return o.etcdctlInNewPod(pod, url, args)
	}
	command := append([]string{"etcdctl"}, args...)
	_, hasEndpoints := start.Variables["ETCDCTL_ENDPOINTS"] // etcdctl refuses a flag beside its variable.
	if !hasEndpoints && start.Settings["listen-client-urls"].Value != "http://0.0.0.0:2379" {
		command = append(command, "--endpoints="+url)
	}
	for _, pair := range [][2]string{{"cacert", "trusted-ca-file"}, {"cert", "cert-file"}, {"key", "key-file"}} {
		if file := start.Settings[pair[1]].Value; usesTLS && file != "" {
			command = append(command, "--"+pair[0]+"="+file)
		}
	}
	if password != "" {
		command = []string{"sh", "-c", `ETCDCTL_USER=root ETCDCTL_PASSWORD="` + password + `" ` + shell.Command(command...)}
	}
	return o.kubectl("exec", slices.Concat([]string{pod.Name, "-c", start.Container.Name, "--"}, command)...)
}

// passwordInPod returns what gives root's password in the shell of Bitnami's image.
func passwordInPod(start startup.Start) string {
	switch {
	case start.Variables["ETCD_ROOT_PASSWORD_FILE"] != "":
		return "$(cat $ETCD_ROOT_PASSWORD_FILE)"
	case start.Variables["ETCD_ROOT_PASSWORD"] != "":
		return "$ETCD_ROOT_PASSWORD"
	}
	return ""
}

// etcdctlInNewPod is for credentials that the members' pods lack, such as the client certificate of Kamaji's root user.
func (o *Observed) etcdctlInNewPod(pod *corev1.Pod, url string, args []string) string {
	name, credentials := "etcdctl-"+pod.Name, o.Object.Spec.CredentialsRef.Name
	container := object{"name": name, "securityContext": object{
		"runAsNonRoot": true, "runAsUser": 65534, "allowPrivilegeEscalation": false,
		"capabilities": object{"drop": []string{"ALL"}}, "seccompProfile": object{"type": "RuntimeDefault"},
	}}
	spec, command := object{"containers": []object{container}}, slices.Concat([]string{"etcdctl"}, args, []string{"--endpoints=" + url})
	if len(pod.Spec.ImagePullSecrets) > 0 {
		spec["imagePullSecrets"] = pod.Spec.ImagePullSecrets
	}

	var sources []object
	mount := func(flag, secret, key string) {
		if key != "" && strings.HasPrefix(url, "https:") {
			sources = append(sources, object{"secret": object{"name": secret, "items": []object{{"key": key, "path": key}}}})
			command = append(command, "--"+flag+"=/tls/"+key)
		}
	}
	if ca := o.Object.Spec.CARef.Name; ca != "" {
		mount("cacert", ca, "ca.crt")
	} else {
		mount("cacert", credentials, o.key("ca.crt"))
	}
	mount("cert", credentials, o.key("tls.crt", "cert.pem"))
	mount("key", credentials, o.key("tls.key", "key.pem"))
	if len(sources) > 0 {
		spec["volumes"] = []object{{"name": "tls", "projected": object{"sources": sources}}}
		container["volumeMounts"] = []object{{"name": "tls", "mountPath": "/tls"}}
	}

	variable := func(name, key string) object {
		return object{"name": name, "valueFrom": object{"secretKeyRef": object{"name": credentials, "key": key}}}
	}
	if password := o.key("password", v1alpha1.KeyRootPassword); password != "" {
		user := object{"name": "ETCDCTL_USER", "value": "root"}
		if o.key("username") != "" {
			user = variable("ETCDCTL_USER", "username")
		}
		container["env"] = []object{user, variable("ETCDCTL_PASSWORD", password)}
	}
	return o.kubectl("run", slices.Concat([]string{
		name, "--rm", "--attach", "--quiet", "--restart=Never", "--image=" + startup.OfPod(pod).Container.Image,
		"--override-type=strategic", "--overrides=" + toJSON(object{"spec": spec}), "--command", "--",
	}, command)...)
}

// stepInCluster returns a step that runs etcdctl against a healthy voter. Without one in a pod, the text has the arguments.
func (o *Observed) stepInCluster(text string, except []*corev1.Pod, args ...string) steps {
	pods := filter(o.healthyPods(), func(pod *corev1.Pod) bool { return !slices.Contains(except, pod) })
	if len(pods) == 0 {
		return do(text + ", with etcdctl " + shell.Command(args...))
	}
	if args[0] == "member" { // A change of the members that times out may still take effect.
		args = append(slices.Clip(args), "--command-timeout=1m")
	}
	staying, _ := find(pods, func(pod *corev1.Pod) bool { return pod.DeletionTimestamp == nil })
	return run(text, o.etcdctl(cmp.Or(staying, pods[0]), args...))
}
