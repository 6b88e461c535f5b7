package diagnose

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/quorate/quorate/api/v1alpha1"
	"github.com/quorate/quorate/guard/startup"
	"github.com/quorate/quorate/internal/base/conditions"
	"github.com/quorate/quorate/internal/base/dial"
)

var imageReasons = []string{"ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName"}

// missingImage returns the container whose image cannot be pulled.
func missingImage(pod *corev1.Pod) (corev1.Container, bool) {
	status, _ := find(slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses), func(s corev1.ContainerStatus) bool {
		return s.State.Waiting != nil && slices.Contains(imageReasons, s.State.Waiting.Reason)
	})
	return containerOf(&pod.Spec, status.Name)
}

func containerOf(spec *corev1.PodSpec, name string) (corev1.Container, bool) {
	return find(slices.Concat(spec.InitContainers, spec.Containers), func(c corev1.Container) bool { return name != "" && c.Name == name })
}

// whyNotStarted is empty once etcd's container has run.
func whyNotStarted(pod *corev1.Pod) string {
	status := etcdStatus(pod)
	scheduled, _ := find(pod.Status.Conditions, func(c corev1.PodCondition) bool { return c.Type == corev1.PodScheduled })
	switch container, isMissing := missingImage(pod); {
	case isMissing:
		return "the image " + container.Image + " cannot be pulled"
	case scheduled.Status == corev1.ConditionFalse:
		return "it cannot be scheduled: " + conditions.Cut(scheduled.Message, 500)
	case pod.Status.Phase != corev1.PodPending:
		return ""
	case status.State.Waiting != nil && status.State.Waiting.Message != "":
		return conditions.Cut(status.State.Waiting.Message, 500)
	}
	return "it is still Pending"
}

// PodStart is about a pod in which etcd has not got to run.
func (o *Observed) PodStart() v1alpha1.Problem {
	for _, pod := range o.Pods {
		if pod.DeletionTimestamp != nil && o.hasLasted(pod.DeletionTimestamp.Time, startTimeout) {
			return o.stuckTerminating(pod)
		}
	}
	pod, ok := find(o.wantedPods(), func(pod *corev1.Pod) bool {
		_, isMissing := missingImage(pod)
		created := pod.CreationTimestamp.Time
		return isMissing && o.hasLasted(created, patience) || whyNotStarted(pod) != "" && o.hasLasted(created, startTimeout)
	})
	if !ok {
		return v1alpha1.Problem{}
	}
	p := v1alpha1.Problem{Cause: "Pod " + pod.Name + " cannot start", Detail: whyNotStarted(pod)}
	if container, isMissing := missingImage(pod); isMissing {
		p.Risk = "Keep its volume, which is not at fault. Any other pod that restarts may lack the image too."
		p.Steps = o.imageSteps(pod, container)
		return p
	}
	p.Risk = "Its member is down. Keep its volume if the pod can still use it."
	p.Steps = run("Find the cause in the pod's events", o.kubectl("describe", "pod/"+pod.Name))
	if pods := []*corev1.Pod{pod}; o.HasMemberList && !o.Cluster.IsSplit && len(o.pvcsOf(pod.Name)) > 0 && o.canSpare(pods) {
		text := "Go on only if the volume is lost, or bound to a node that the pod cannot use any more. "
		p.Steps = slices.Concat(p.Steps, do(text+cmp.Or(o.doubtAbout(pods), "The cluster keeps all its data")), o.rejoin(pods, false))
	}
	return p
}

func (o *Observed) stuckTerminating(pod *corev1.Pod) v1alpha1.Problem {
	return v1alpha1.Problem{
		Cause: "Pod " + pod.Name + " cannot be replaced, because it stays Terminating.", Risk: "Its member may still run. Keep its volume.",
		Steps: append(run("Check its node and its finalizers", o.kubectl("describe", "pod/"+pod.Name)),
			run("Only once its node is powered off, delete the pod", o.kubectl("delete", "pod/"+pod.Name, "--force"))...),
	}
}

func (o *Observed) imageSteps(pod *corev1.Pod, container corev1.Container) steps {
	// Kubernetes may wait for the pod to become ready before it replaces it.
	replace := run("Replace the pod", o.kubectl("delete", "pod/"+pod.Name, "--ignore-not-found"))
	if wanted, _ := containerOf(&o.Set.Spec.Template.Spec, container.Name); wanted.Image != container.Image {
		return append(o.useNewTemplate(), replace...)
	}
	for _, other := range o.Pods {
		if running, ok := containerOf(&other.Spec, container.Name); ok && running.Image != container.Image && whyNotStarted(other) == "" {
			return slices.Concat(
				run("Go back to the image of "+other.Name, o.kubectl("set image", o.setRef(), asRepair, container.Name+"="+running.Image)),
				replace, do("Correct the image in the chart's values. "+aboutConflicts))
		}
	}
	return slices.Concat(run("Read the registry's answer in the pod's events", o.kubectl("describe", "pod/"+pod.Name)),
		do("In the chart's values, name a registry that still has this image, or correct the pull Secret"), readAgain)
}

// silentPods returns the pods that have been ready for a while, and give the manager no answer. They may be serving.
func (o *Observed) silentPods() []*corev1.Pod {
	return filter(o.wantedPods(), func(pod *corev1.Pod) bool {
		answer := o.answerOf(pod.Name)
		return answer.Answer == v1alpha1.AnswerNone && o.Errors[pod.Name] != nil && o.hasLasted(answer.Since.Time, patience) &&
			conditions.IsPodReady(pod) && o.hasRunFor(pod, patience) && !o.isCrashing(pod, 1)
	})
}

// Unreachable is about ready pods that do not answer.
func (o *Observed) Unreachable() v1alpha1.Problem {
	pods := o.silentPods()
	if len(pods) == 0 {
		return v1alpha1.Problem{}
	}
	return v1alpha1.Problem{
		Cause: "The manager gets no answer from the ready " + named("pod", namesOf(pods)), Detail: o.errorOf(pods[0]),
		Risk:  "Such a pod may be serving, so it is neither counted on nor free to delete. Keep its volume.",
		Steps: o.ConnectionSteps(),
	}
}

// errorOf prefers a known cause, whose text does not change from one check to the next.
func (o *Observed) errorOf(pod *corev1.Pod) string {
	err := o.Errors[pod.Name]
	return cmp.Or(string(dial.CauseInText(err.Error())), conditions.Cut(conditions.OneLine(err), 500))
}

// ConnectionSteps returns the steps that let the manager reach the pods.
func (o *Observed) ConnectionSteps() steps {
	silent := o.silentPods()
	pod, ok := find(slices.Concat(silent, o.Pods), func(pod *corev1.Pod) bool {
		return o.Errors[pod.Name] != nil && conditions.IsPodReady(pod)
	})
	if !ok {
		return run("Check the pods and their logs. To list them, run", o.kubectl("get", "pods", "-l", o.Object.Status.StatefulSet.Selector))
	}
	if dial.CauseInText(o.Errors[pod.Name].Error()).IsTLS() {
		return o.certificateSteps(pod)
	}
	_, port, _ := strings.CutLast(o.clientURL(pod), ":")
	all := run("If a NetworkPolicy selects the pods, make it admit Quorate's manager to port "+port+". To list the policies, run",
		o.kubectl("get", "networkpolicies"))
	if len(silent) == 0 {
		return all
	}
	all = append(all, o.logs("Otherwise, check whether etcd hangs", pod)...)
	if !o.keepsData(pod) || o.restoresAtStart() || o.Cluster.IsSplit {
		return all
	}
	// Only a member without a leader shows that the silent pods are more than cut off from the manager.
	isWitness := func(p v1alpha1.ExternalEtcdPod) bool { return p.Answer == v1alpha1.AnswerNoLeader && p.Steady }
	if !o.HasMemberList && slices.ContainsFunc(o.Object.Status.Pods, isWitness) {
		all = append(all, o.override("Only if it hangs, allow its restart, which Quorate cannot judge", "pod/"+pod.Name)...)
	}
	return append(all, run("Only if it hangs, restart it", o.kubectl("delete", "pod/"+pod.Name))...)
}

func (o *Observed) certificateSteps(pod *corev1.Pod) steps {
	const client = "If etcd requires a client certificate, set spec.credentialsRef to a Secret with a valid tls.crt and tls.key"
	secret := secretOfFile(pod, "trusted-ca-file")
	if dial.CauseInText(o.Errors[pod.Name].Error()) == dial.UntrustedCA && secret != "" && secret != o.Object.Spec.CARef.Name {
		return append(run("Trust the CA that the pod trusts", o.setReference("caRef", secret)), do(client)...)
	}
	_, host := startup.ClientURL(pod, true)
	return do("Set spec.caRef to a Secret whose ca.crt has signed etcd's certificate, which must be valid for "+host, client)
}

// CredentialSteps returns the steps for an etcd that denies access.
func (o *Observed) CredentialSteps() steps {
	// The password's Secret cannot take the place of one with certificates.
	if len(o.Pods) > 0 && o.key("ca.crt", "tls.crt", "cert.pem") == "" {
		if secret := secretOfPassword(o.Pods[0]); secret != "" && secret != o.Object.Spec.CredentialsRef.Name {
			return run("Use the password that the pods have in Secret "+secret, o.setReference("credentialsRef", secret))
		}
	}
	return do("Set spec.credentialsRef to a Secret with the current password, or the certificate, of a user with the role root")
}

func (o *Observed) setReference(field, secret string) string {
	patch := object{"spec": object{field: object{"name": secret}}}
	return o.kubectl("patch", "externaletcd/"+o.Object.Name, "--type=merge", "-p", toJSON(patch))
}

// secretOfPassword returns the Secret from which Bitnami's chart gives root's password to a pod.
func secretOfPassword(pod *corev1.Pod) string {
	for _, variable := range startup.OfPod(pod).Container.Env {
		if from := variable.ValueFrom; variable.Name == "ETCD_ROOT_PASSWORD" && from != nil && from.SecretKeyRef != nil {
			return from.SecretKeyRef.Name
		}
	}
	return secretOfFile(pod, "root-password-file")
}

// secretOfFile returns the Secret that is mounted where a setting names a file. Of a projected volume, that is the first one.
func secretOfFile(pod *corev1.Pod, flag string) string {
	mount, _ := startup.OfPod(pod).MountOf(flag)
	volume, _ := find(pod.Spec.Volumes, func(v corev1.Volume) bool { return v.Name == mount.Name })
	switch {
	case volume.Secret != nil:
		return volume.Secret.SecretName
	case volume.Projected != nil && len(volume.Projected.Sources) > 0 && volume.Projected.Sources[0].Secret != nil:
		return volume.Projected.Sources[0].Secret.Name
	}
	return ""
}
