//go:build integration && nightly

package install_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"syscall"
	"time"

	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/netlab"
)

// imageEnv is the environment that the image sets.
const imageEnv = "PATH=/usr/local/bin HOME=/data BRIGADE_DATA=/data/node"

type statefulSet struct {
	Metadata struct{ Name string }
	Spec     struct {
		ServiceName string
		Replicas    int
		Template    podTemplate
	}
}

type podTemplate struct {
	Metadata struct{ Labels map[string]string }
	Spec     struct {
		TerminationGracePeriodSeconds int
		Containers                    []container
		Volumes                       []struct {
			Name   string
			Secret struct {
				SecretName  string
				DefaultMode os.FileMode
			}
		}
	}
}

type container struct {
	Image   string
	Args    []string
	EnvFrom []struct{ ConfigMapRef struct{ Name string } }
	Ports   []struct {
		Name          string
		ContainerPort int
	}
	VolumeMounts []struct {
		Name, MountPath string
		ReadOnly        bool
	}
	ReadinessProbe, LivenessProbe probe
}

type probe struct {
	HTTPGet struct {
		Scheme, Path string
		Port         int
	}
}

type service struct {
	Spec struct {
		ClusterIP                string
		PublishNotReadyAddresses bool
		Selector                 map[string]string
		Ports                    []struct {
			Name       string
			TargetPort int
		}
	}
}

// pods does the work of the StatefulSet's controller and of the kubelets. Each pod is a process with
// its own network, host name and read-only root, which holds only the program and the volumes.
type pods struct {
	*apiServer
	program string
	hosts   []*netlab.Host // by ordinal
	set     statefulSet
	running []*driver.Process // by ordinal
}

// scale starts or stops pods to match the StatefulSet, and waits until all of them are ready. Like
// the controller with the policy Parallel, it stops all surplus pods at once.
func (p *pods) scale() {
	p.t.Helper()
	before := p.set.Spec.Template
	p.set = statefulSet{}
	p.get("statefulset brigade", &p.set)
	if len(p.running) > 0 && !reflect.DeepEqual(before, p.set.Spec.Template) {
		p.t.Fatalf("the pod template changed from %+v to %+v, which restarts every pod", before, p.set.Spec.Template)
	}
	replicas := p.set.Spec.Replicas
	for i := len(p.running); i < replicas; i++ {
		p.running = append(p.running, p.start(i))
	}
	p.stop(p.running[replicas:]...)
	p.running = p.running[:replicas]
	p.awaitReady()
}

// stop sends SIGTERM to all the processes, and waits for them for the grace period.
func (p *pods) stop(procs ...*driver.Process) {
	p.t.Helper()
	for _, proc := range procs {
		check(p.t, proc.Signal(syscall.SIGTERM))
	}
	for _, proc := range procs {
		code, err := proc.Wait(time.Duration(p.set.Spec.Template.Spec.TerminationGracePeriodSeconds) * time.Second)
		if code != 0 || err != nil {
			p.t.Fatalf("a pod stopped with exit code %d and error %v, want 0", code, err)
		}
	}
}

func (p *pods) name(ordinal int) string { return fmt.Sprintf("%s-%d", p.set.Metadata.Name, ordinal) }

func (p *pods) container() container { return p.set.Spec.Template.Spec.Containers[0] }

// selects reports whether a label selector matches the pods.
func (p *pods) selects(selector map[string]string) bool {
	labels := maps.Clone(p.set.Spec.Template.Metadata.Labels)
	maps.Copy(labels, selector)
	return len(selector) > 0 && maps.Equal(labels, p.set.Spec.Template.Metadata.Labels)
}

// start starts a pod. Its volumes are those of the earlier pod with the same ordinal, if any.
func (p *pods) start(ordinal int) *driver.Process {
	p.t.Helper()
	dir := filepath.Join("pods", p.name(ordinal))
	p.write(dir+"/root/etc/hosts", p.records())
	p.write(dir+"/root/etc/nsswitch.conf", "hosts: files\n")
	p.write(dir+"/root/usr/local/bin/brigade", "")
	env := imageEnv
	for _, from := range p.container().EnvFrom {
		var config struct{ Data map[string]string }
		p.get("configmap "+from.ConfigMapRef.Name, &config)
		for name, value := range config.Data {
			env += " " + name + "=" + value
		}
	}
	for _, volume := range p.set.Spec.Template.Spec.Volumes {
		var secret struct{ Data map[string][]byte }
		if volume.Secret.SecretName != "" {
			p.get("secret "+volume.Secret.SecretName, &secret)
		}
		for name, content := range secret.Data {
			p.write(filepath.Join(dir, volume.Name, name), string(content))
			check(p.t, os.Chmod(p.path(dir, volume.Name, name), volume.Secret.DefaultMode))
		}
	}
	prepare, mount := "mkdir -p root/proc", "mount -t proc proc root/proc"
	for _, m := range p.container().VolumeMounts {
		prepare += fmt.Sprintf(" %s root%s", m.Name, m.MountPath)
		mount += fmt.Sprintf("; mount -o bind,%s %s root%s", map[bool]string{false: "rw", true: "ro"}[m.ReadOnly], m.Name, m.MountPath)
	}
	// The script exec enters the pod. The node keeps only the capability to change its root.
	script := fmt.Sprintf(`cd '%s'; hostname %s; %s
mount -o bind,ro root root; mount -o bind,ro '%s' root/usr/local/bin/brigade; %s
echo "exec env -i %[6]s $(command -v nsenter) --target $$ --net --uts --mount --root --wd \"\$@\"" > exec
exec setpriv --no-new-privs --bounding-set=-all,+sys_chroot env -i %[6]s "$(command -v unshare)" --root=root --wd=/data brigade "$@"`,
		p.path(dir), p.name(ordinal), prepare, p.program, mount, env)
	cmd := p.hosts[ordinal].Command(append([]string{"unshare", "--mount", "--uts", "sh", "-ec", script, "pod"}, p.container().Args...)...)
	proc, err := driver.StartLogged(cmd, p.path(dir, "log"))
	check(p.t, err)
	p.t.Cleanup(func() {
		if proc.Running() || proc.State().ExitCode() != 0 {
			proc.Kill()
			logTail(p.t, p.path(dir, "log"))
		}
	})
	return proc
}

// records returns the names that the StatefulSet's Service gives to pods that are not ready yet, in
// the format of /etc/hosts.
func (p *pods) records() (text string) {
	p.t.Helper()
	var s service
	p.get("service "+p.set.Spec.ServiceName, &s)
	if s.Spec.ClusterIP != "None" || !s.Spec.PublishNotReadyAddresses || !p.selects(s.Spec.Selector) {
		p.t.Fatalf("the Service is %+v, want a headless one that publishes all pods", s.Spec)
	}
	for i, host := range p.hosts {
		text += fmt.Sprintf("%s %s.%s\n", host.Address(), p.name(i), p.set.Spec.ServiceName)
	}
	return text
}

// awaitReady waits until every pod passes both of its probes.
func (p *pods) awaitReady() {
	p.t.Helper()
	for i, proc := range p.running {
		for _, probe := range []probe{p.container().LivenessProbe, p.container().ReadinessProbe} {
			eventually(p.t, func() error {
				if !proc.Running() {
					p.t.Fatalf("%s has exited", p.name(i))
				}
				get := probe.HTTPGet
				// A kubelet does not verify certificates either.
				_, err := p.fetch(i, get.Scheme, get.Port, get.Path, &tls.Config{InsecureSkipVerify: true}, "")
				return err
			})
		}
	}
}

// fetch sends a GET request to a pod from the API server's host. Any status but 200 is an error.
func (p *pods) fetch(ordinal int, scheme string, port int, path string, config *tls.Config, token string) (string, error) {
	url := fmt.Sprintf("%s://%s:%d%s", strings.ToLower(scheme), p.hosts[ordinal].Address(), port, path)
	req, err := http.NewRequestWithContext(p.t.Context(), http.MethodGet, url, nil)
	if err != nil {
		return "", err
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	transport := &http.Transport{DialContext: p.host.Dial, TLSClientConfig: config, DisableKeepAlives: true}
	resp, err := (&http.Client{Transport: transport, Timeout: time.Minute}).Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return "", fmt.Errorf("GET %s: status %d: %s", url, resp.StatusCode, body)
	}
	return string(body), err
}
