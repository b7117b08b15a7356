//go:build system

package kubernetes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
)

// TestReplay follows docs/operating/kubernetes.md while a job runs: it installs the cluster, scales it out and in,
// updates it to another program, and replaces a volume. Each line of the input must be counted once.
func TestReplay(t *testing.T) {
	c := &controller{platform: newPlatform(t), manifests: readManifests(t)}
	first, second := c.buildImages()
	c.createSecrets()
	files := c.claim("flow-files", *c.set.Spec.Template.Spec.SecurityContext.FSGroup)
	stopInput := feed(t, c.mkdir(files+"/in", 0o755, 0))

	c.image = first
	c.scale(int(*c.set.Spec.Replicas))
	c.runJob()
	c.awaitJob("the job runs on three nodes", 3)

	c.scale(4)
	c.awaitJob("the job runs on four nodes", 4)
	c.exec("drain", "flow-3.flow-nodes")
	c.scale(3)
	c.exec("nodes", "remove", "flow-3.flow-nodes")
	must(t, os.RemoveAll(filepath.Join(c.dir, "claims", "data-flow-3")))

	before := c.awaitJob("the job runs on three nodes", 3)
	c.image = second
	c.rollOut()
	after := c.awaitJob("the job runs on the three new nodes", 3)
	if after.Build == before.Build {
		t.Errorf("the job still runs the build %s", after.Build)
	}
	c.runJob()
	if again := c.awaitJob("the Job has been repeated", 3); again.Submitted != before.Submitted {
		t.Errorf("the job of %s was replaced at %s", before.Submitted, again.Submitted)
	}

	c.loseVolume(1)

	want := stopInput()
	c.await("the output is complete", func() error {
		if got := len(readOutput(t, files)); got < len(want) {
			return fmt.Errorf("it has %d of %d lines", got, len(want))
		}
		return nil
	})
	c.exec("stop", "count")
	if got := readOutput(t, files); !slices.Equal(got, want) {
		t.Errorf("the %d lines of output are not the %d that the input gives", len(got), len(want))
	}
}

// A controller does the work of the controllers of StatefulSets and Jobs, and of DNS.
type controller struct {
	*platform
	manifests
	image string // of new pods
	pods  []*pod // of the StatefulSet, by their ordinals; nil while one is replaced
}

// buildImages returns two programs that differ only in their hashes.
func (c *controller) buildImages() (first, second string) {
	first, second = filepath.Join(c.dir, "first"), filepath.Join(c.dir, "second")
	build := exec.CommandContext(c.ctx, "go", "build", "-C", checkout, "-ldflags=-w", "-o", first,
		"test/released/testdata/count/main.go")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		c.t.Fatalf("build the program: %v\n%s", err, out)
	}
	must(c.t, os.Chmod(first, 0o755))
	c.write(second, read(c.t, first)+"2", 0o755, 0)
	return first, second
}

// createSecrets runs the manual's commands, with a kubectl that copies the files of a Secret to a directory.
func (c *controller) createSecrets() {
	const kubectl = `kubectl() {
		test "$1 $2 $3" = "create secret generic"
		dir=secrets/$4; shift 4; mkdir -p "$dir"
		for flag; do cp "${flag#--from-file=}" "$dir"; done
	}
	`
	page := read(c.t, checkout+"/docs/operating/kubernetes.md")
	block := regexp.MustCompile("(?s)```sh\n(.*?)```").FindStringSubmatch(page)
	cmd := exec.CommandContext(c.ctx, "sh", "-ec", kubectl+block[1])
	cmd.Dir = c.dir
	if out, err := cmd.CombinedOutput(); err != nil {
		c.t.Fatalf("make the Secrets: %v\n%s", err, out)
	}
}

// startPod creates and starts the pod with an ordinal.
func (c *controller) startPod(i int) {
	name, spec := fmt.Sprint(c.set.Name, "-", i), *c.set.Spec.Template.Spec.DeepCopy()
	for _, v := range spec.Volumes {
		if claim := v.PersistentVolumeClaim; claim != nil && !c.claims[claim.ClaimName] {
			c.t.Fatalf("there is no claim %s", claim.ClaimName)
		}
	}
	for _, claim := range c.set.Spec.VolumeClaimTemplates {
		spec.Volumes = append(spec.Volumes, core.Volume{Name: claim.Name, VolumeSource: core.VolumeSource{
			PersistentVolumeClaim: &core.PersistentVolumeClaimVolumeSource{ClaimName: claim.Name + "-" + name},
		}})
	}
	c.pods[i] = c.create(name, spec, c.image)
	c.publish()
	c.start(c.pods[i])
}

func (c *controller) stopPod(i int) {
	c.terminate(c.pods[i])
	c.pods[i] = nil
	c.publish()
}

// publish writes the names of the pods to the hosts file. Programs cache it for five seconds, as DNS servers do.
func (c *controller) publish() {
	var hosts strings.Builder
	for name, s := range c.services {
		for _, p := range c.pods {
			if p == nil || !s.Spec.PublishNotReadyAddresses && !c.isReady(p) {
				continue
			}
			fmt.Fprintln(&hosts, p.address, name)
			if name == c.set.Spec.ServiceName && s.Spec.ClusterIP == core.ClusterIPNone {
				fmt.Fprintln(&hosts, p.address, p.name+"."+name)
			}
		}
	}
	c.write(filepath.Join(c.dir, "etc", "hosts"), hosts.String(), 0o644, 0)
}

func (c *controller) isReady(p *pod) bool {
	return p.process != nil && c.probe(p, p.spec.Containers[0].ReadinessProbe) == nil
}

// awaitReady waits until all probes of a pod have succeeded.
func (c *controller) awaitReady(p *pod) {
	container := p.spec.Containers[0]
	probes := []*core.Probe{container.StartupProbe, container.LivenessProbe, container.ReadinessProbe}
	c.await(p.name+" is ready", func() error {
		for ; len(probes) > 0; probes = probes[1:] {
			if err := c.probe(p, probes[0]); err != nil {
				return err
			}
		}
		return nil
	})
}

// scale sets the number of pods, and waits until the new ones are ready.
func (c *controller) scale(replicas int) {
	for i := len(c.pods) - 1; i >= replicas; i-- {
		c.stopPod(i)
		c.pods = c.pods[:i]
	}
	before := len(c.pods)
	for i := before; i < replicas; i++ {
		c.pods = append(c.pods, nil)
		c.startPod(i)
	}
	for _, p := range c.pods[before:] {
		c.awaitReady(p)
	}
}

// rollOut replaces the pods, the last one first. It waits for nothing but the probes of each new pod, not even for
// minReadySeconds.
func (c *controller) rollOut() {
	if got := c.set.Spec.UpdateStrategy.Type; got != apps.RollingUpdateStatefulSetStrategyType {
		c.t.Fatalf("the strategy for updates is %q", got)
	}
	for i := range slices.Backward(c.pods) {
		began := time.Now()
		c.stopPod(i)
		c.t.Logf("%4.1f s until pod %d has ended", time.Since(began).Seconds(), i)
		c.startPod(i)
		c.awaitReady(c.pods[i])
	}
}

// loseVolume replaces a pod and its volume when the cluster can afford that. The other pods stay ready meanwhile.
func (c *controller) loseVolume(i int) {
	cluster := c.pods[i].spec.Containers[0].ReadinessProbe.DeepCopy()
	cluster.HTTPGet.Path = "/readyz"
	for _, p := range c.pods {
		c.await(p.name+" says that the cluster is ready", func() error { return c.probe(p, cluster) })
	}
	c.stopPod(i)
	must(c.t, os.RemoveAll(filepath.Join(c.dir, "claims", fmt.Sprint("data-flow-", i))))
	for _, p := range slices.Concat(c.pods[:i], c.pods[i+1:]) {
		c.await(p.name+" misses a node", func() error {
			if c.probe(p, cluster) == nil {
				return errors.New("it says that the cluster is ready")
			}
			return nil
		})
		c.awaitReady(p)
	}
	c.startPod(i)
	c.awaitReady(c.pods[i])
}

// runJob runs pods of the Job until one succeeds.
func (c *controller) runJob() {
	for failures := int32(0); ; failures++ {
		c.publish()
		p := c.create(c.job.Name, c.job.Spec.Template.Spec, c.image)
		c.start(p)
		<-p.ended
		c.t.Logf("the Job says: %s", c.log(p))
		if p.err == nil {
			return
		} else if failures >= *c.job.Spec.BackoffLimit {
			c.t.Fatalf("the Job has failed: %v", p.err)
		}
		for _, p := range c.pods {
			c.awaitReady(p)
		}
	}
}

// try runs a command of the program in the first pod, as kubectl exec does.
func (c *controller) try(args ...string) ([]byte, error) {
	cmd := c.command(c.pods[0], append([]string{"/flow"}, args...)...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%w: %s", err, &stderr)
	}
	return out, nil
}

// exec repeats a command until it succeeds. On a busy machine the cluster may be without a leader for a moment.
func (c *controller) exec(args ...string) {
	c.t.Helper()
	c.await(fmt.Sprint(args, " has succeeded"), func() error {
		_, err := c.try(args...)
		return err
	})
}

// A job has fields of node.v1.Job.
type job struct {
	State, Build, Submitted string
	Nodes                   []string
}

// awaitJob waits until the job runs on a number of nodes.
func (c *controller) awaitJob(goal string, nodes int) (j job) {
	c.t.Helper()
	c.await(goal, func() error {
		out, err := c.try("job", "-o", "json", "count")
		if err != nil {
			return err
		}
		j = job{}
		must(c.t, json.Unmarshal(out, &j))
		if j.State == "STATE_FAILED" {
			c.t.Fatalf("the job has failed: %s", out)
		} else if j.State != "STATE_RUNNING" || len(j.Nodes) != nodes || j.Build == "" || j.Submitted == "" {
			return fmt.Errorf("the job is %s", out)
		}
		return nil
	})
	return j
}

// feed appends lines to files in a directory until stop is called, which returns the output that they give, sorted.
func feed(t *testing.T, dir string) (stop func() []string) {
	var files []*os.File
	for i := range 4 {
		f, err := os.Create(filepath.Join(dir, fmt.Sprint(i, ".log")))
		must(t, err)
		t.Cleanup(func() { _ = f.Close() })
		must(t, f.Chmod(0o644))
		files = append(files, f)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var feeding sync.WaitGroup
	t.Cleanup(feeding.Wait)
	var want []string
	feeding.Go(func() {
		counts := map[string]int{}
		for i := 0; ; i++ {
			select {
			case <-ctx.Done():
				return
			case <-time.After(5 * time.Millisecond):
			}
			key := fmt.Sprint("k", i%101)
			if _, err := fmt.Fprintln(files[i%len(files)], key); err != nil {
				t.Error(err)
				return
			}
			counts[key]++
			want = append(want, fmt.Sprint(key, " ", counts[key]))
		}
	})
	return func() []string {
		cancel()
		feeding.Wait()
		slices.Sort(want)
		return want
	}
}

// readOutput returns the committed output of the job, sorted.
func readOutput(t *testing.T, files string) (lines []string) {
	paths, err := filepath.Glob(files + "/out/counts*")
	must(t, err)
	for _, path := range paths {
		for line := range strings.Lines(read(t, path)) {
			var entry struct {
				Key   string
				Value int
			}
			must(t, json.Unmarshal([]byte(line), &entry))
			lines = append(lines, fmt.Sprint(entry.Key, " ", entry.Value))
		}
	}
	slices.Sort(lines)
	return lines
}
