//go:build system

package kubernetes

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	apps "k8s.io/api/apps/v1"
	batch "k8s.io/api/batch/v1"
	core "k8s.io/api/core/v1"
	policy "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/json"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// checkout is the root of the repository.
const checkout = "../../.."

// manifests has the objects of docs/deploy/kubernetes.
type manifests struct {
	set      *apps.StatefulSet
	job      *batch.Job
	budget   *policy.PodDisruptionBudget
	services map[string]*core.Service
	claims   map[string]bool
}

// decode decodes an object as the API server does with strict field validation.
func decode(document string) (runtime.Object, error) {
	scheme := runtime.NewScheme()
	err := errors.Join(
		core.AddToScheme(scheme), apps.AddToScheme(scheme), batch.AddToScheme(scheme), policy.AddToScheme(scheme))
	if err != nil {
		return nil, err
	}
	options := json.SerializerOptions{Yaml: true, Strict: true}
	object, _, err := json.NewSerializerWithOptions(json.DefaultMetaFactory, scheme, scheme, options).
		Decode([]byte(document), nil, nil)
	return object, err
}

func readManifests(t *testing.T) manifests {
	t.Helper()
	m := manifests{services: map[string]*core.Service{}, claims: map[string]bool{}}
	files, err := filepath.Glob(checkout + "/docs/deploy/kubernetes/*")
	must(t, err)
	for _, file := range files {
		for document := range strings.SplitSeq(read(t, file), "\n---\n") {
			object, err := decode(document)
			if err != nil {
				t.Fatalf("%s: %v", file, err)
			}
			switch o := object.(type) {
			case *apps.StatefulSet:
				m.set = o
			case *batch.Job:
				m.job = o
			case *policy.PodDisruptionBudget:
				m.budget = o
			case *core.Service:
				m.services[o.Name] = o
			case *core.PersistentVolumeClaim:
				m.claims[o.Name] = true
			default:
				t.Fatalf("%s: the tests do not know %T", file, o)
			}
		}
	}
	if m.set == nil || m.job == nil || m.budget == nil {
		t.Fatalf("%v lack a StatefulSet, a Job or a PodDisruptionBudget", files)
	}
	return m
}

// TestDecodingIsStrict shows that a mistake in a manifest would fail the other tests.
func TestDecodingIsStrict(t *testing.T) {
	job := read(t, checkout+"/docs/deploy/kubernetes/submit.yaml")
	for _, mistake := range [][2]string{
		{"readOnlyRootFilesystem", "readOnlyRootFileSystem"},
		{"backoffLimit: 10", "backoffLimit: ten"},
		{"backoffLimit: 10", "backoffLimit: 10\n  backoffLimit: 10"},
		{"batch/v1", "batch/v1beta1"},
		{"256Mi", "256MiB"},
	} {
		if _, err := decode(strings.Replace(job, mistake[0], mistake[1], 1)); err == nil {
			t.Errorf("%q is accepted", mistake[1])
		}
	}
}

// TestPod checks the manifest of a single process, which the replay does not run.
func TestPod(t *testing.T) {
	object, err := decode(read(t, checkout+"/docs/deploy/pod.yaml"))
	must(t, err)
	spec := object.(*apps.Deployment).Spec
	if *spec.Replicas != 1 || spec.Strategy.Type != apps.RecreateDeploymentStrategyType {
		t.Errorf("%d pods with the strategy %s would fence each other", *spec.Replicas, spec.Strategy.Type)
	}
	for _, v := range spec.Template.Spec.Volumes {
		if v.EmptyDir == nil {
			t.Errorf("volume %s needs storage", v.Name)
		}
	}
	c := spec.Template.Spec.Containers[0]
	if path := c.ReadinessProbe.HTTPGet.Path; path != "/readyz/node" {
		t.Errorf("the probe of %s makes the only pod unready for one bad row", path)
	}
	if memory, limit := memoryFlag(t, c), c.Resources.Limits.Memory().Value(); memory > limit {
		t.Errorf("-memory is %d bytes, and the container's limit %d", memory, limit)
	}
}

// TestManifests checks what the replay does not enforce.
func TestManifests(t *testing.T) {
	m := readManifests(t)
	template := m.set.Spec.Template
	selectors := map[string]map[string]string{
		"the StatefulSet": m.set.Spec.Selector.MatchLabels, "the budget": m.budget.Spec.Selector.MatchLabels,
	}
	node := template.Spec.Containers[0]
	for name, s := range m.services {
		selectors["Service "+name] = s.Spec.Selector
		if p := s.Spec.Ports[0]; portOf(node, p.TargetPort) != p.Port { // the replay does not translate ports
			t.Errorf("Service %s leads from port %d to %s", name, p.Port, &p.TargetPort)
		}
	}
	for name, s := range selectors {
		selector := labels.SelectorFromSet(s)
		if !selector.Matches(labels.Set(template.Labels)) || selector.Matches(labels.Set(m.job.Spec.Template.Labels)) {
			t.Errorf("%s selects %v, want the nodes and not the Job", name, s)
		}
	}
	if got := m.set.Spec.PodManagementPolicy; got != apps.ParallelPodManagement {
		t.Errorf("with the policy %q, a cluster whose pods have all ended does not start again", got)
	}
	if got := fmt.Sprint(m.budget.Spec.MaxUnavailable); got != "1" {
		t.Errorf("%s of three nodes may be evicted at once", got)
	}
	if got := m.job.Spec.Template.Spec.Containers[0].Image; got != node.Image {
		t.Errorf("the Job has the image %s, and the nodes %s", got, node.Image)
	}

	goal, jobs := memoryFlag(t, m.job.Spec.Template.Spec.Containers[0]), memoryFlag(t, node)
	if limit := node.Resources.Limits.Memory().Value(); goal > jobs || jobs > limit/4*3 {
		t.Errorf("the job has %d bytes, the node %d for jobs, and its container %d", goal, jobs, limit)
	}
}

// portOf returns the number of a container's port, 0 if it has none of the name.
func portOf(c core.Container, port intstr.IntOrString) int32 {
	for _, p := range c.Ports {
		if port.Type == intstr.String && p.Name == port.StrVal {
			return p.ContainerPort
		}
	}
	return port.IntVal
}

// memoryFlag returns the value of a container's -memory in bytes.
func memoryFlag(t *testing.T, c core.Container) int64 {
	for _, arg := range c.Args {
		if size, ok := strings.CutPrefix(arg, "-memory="); ok {
			q, err := resource.ParseQuantity(strings.TrimSuffix(size, "B"))
			must(t, err)
			return q.Value()
		}
	}
	t.Fatalf("container %s has no -memory", c.Name)
	return 0
}

func read(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	must(t, err)
	return string(b)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
