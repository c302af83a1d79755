//go:build integration && nightly

package install_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/api/client"
	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/needs"
	"github.com/bucketbrigade/brigade/test/netlab"
)

const (
	kubernetesGuide = "guides/kubernetes.md"
	helmUpgrade     = "helm upgrade brigade deploy/helm/brigade --reset-then-reuse-values "
	ctl             = "kubectl exec brigade-0 -- brigade ctl "
)

// podMonitors stands in for the Prometheus Operator's definition. It accepts any fields.
const podMonitors = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: podmonitors.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: {plural: podmonitors, kind: PodMonitor}
  versions:
    - {name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}
`

// TestKubernetesGuide runs the commands of the guide against a real API server, and the pods that
// they describe as local processes.
func TestKubernetesGuide(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"helm", "kubectl", "kube-apiserver", "etcd"} {
		needs.Tool(t, name, "of conda-forge; make tools installs it")
	}
	lab := netlab.New(t, 7)
	program, err := binary.Find(t.TempDir())
	check(t, err)
	p := &pods{apiServer: startAPIServer(t, lab.Hosts[0], program), program: program, hosts: lab.Hosts[1:]}
	p.write("podmonitors.yaml", podMonitors)
	p.must("kubectl apply -f podmonitors.yaml")

	install := examples(t, kubernetesGuide, "Installing")
	// A busy machine needs more time to stop a node.
	p.must(install[0], helmUpgrade+"--set stopTimeoutSeconds=300")
	p.scale()
	p.must(install[1], ctl+"set limit.requests=4321")
	p.awaitCluster(3, 3)
	p.must(examples(t, kubernetesGuide, "The cluster key")...)
	key := p.read("cluster.key")
	wantEqual(t, "the saved key", key, p.read("pods/brigade-0/key/cluster.key"))

	p.must(examples(t, kubernetesGuide, "Scaling")...)
	p.scale()
	// The new nodes become voters in the meantime.
	p.checkBudget()
	p.checkWebUI()
	p.checkMetrics()
	p.checkWorkers()
	p.scaleDown()
	p.reinstall(install[0], key)

	p.stop(p.running...)
	p.checkAllValues()
	p.checkReleasedManifests()
}

// awaitCluster waits until the first pod sees a leader, and the given numbers of live nodes and of
// voters. It returns the nodes' roles by name.
func (p *pods) awaitCluster(alive, voters int) (roles map[string]string) {
	p.t.Helper()
	eventually(p.t, func() error {
		var m client.Machines
		out := p.must(ctl + "status --machine --json")
		check(p.t, json.Unmarshal([]byte(out), &m))
		roles = map[string]string{}
		for _, n := range m.Nodes {
			if n.State == client.Alive {
				roles[n.Name] = n.Role
			}
		}
		if m.Leader == "" || len(roles) != alive || m.Voters != voters || m.HealthyVoters != voters {
			return fmt.Errorf("the nodes are %s, want %d alive and %d healthy voters", out, alive, voters)
		}
		return nil
	})
	return roles
}

// scaleDown goes from six pods to three in the hardest case, in which the three that stop hold a
// majority of the votes.
func (p *pods) scaleDown() {
	const maxRestarts = 10 // Each of a restart's steps has its own timeout.
	for restarts := 0; p.awaitCluster(6, 5)["brigade-0"] != "nonvoter"; restarts++ {
		if restarts == maxRestarts {
			p.t.Fatalf("brigade-0 still votes after %d restarts, want a non-voter", restarts)
		}
		p.stop(p.running[0]) // The pod hands its vote to the only non-voter.
		p.running[0] = p.start(0)
		p.awaitReady()
	}
	notes := p.must(helmUpgrade + "--set replicas=3")
	p.scale()
	p.must(ctl + "set max-worker-num=7")
	removals := regexp.MustCompile(`kubectl .* node rm .*`).FindAllString(notes, -1)
	if len(removals) != 3 {
		p.t.Fatalf("helm upgrade printed\n%s\nwant three commands that remove a node", notes)
	}
	for _, removal := range removals {
		p.removeNode(removal)
	}
	p.awaitCluster(3, 3)
}

// removeNode is like must for a command that removes a node. An attempt that fails during an election
// may still take effect, and the next one then finds no such node.
func (p *pods) removeNode(command string) {
	p.t.Helper()
	gone, attempts := regexp.MustCompile(`node "[^"]+" not found|there is no node`), 0
	eventually(p.t, func() error {
		_, err := p.try(command)
		attempts++
		if err == nil || !gone.MatchString(err.Error()) {
			return err
		}
		if attempts == 1 {
			p.t.Fatalf("%v; want the name of a stopped node", err)
		}
		return nil
	})
}

// reinstall checks that the key outlives the release, and that the chart does not replace a lost key.
func (p *pods) reinstall(install, key string) {
	p.must("helm rollback brigade 1", "helm uninstall brigade --ignore-not-found")
	p.stop(p.running...)
	p.running = nil
	p.must(install, helmUpgrade+"--set stopTimeoutSeconds=300")
	p.scale()
	wantEqual(p.t, "the key after a rollback and a new installation", p.read("pods/brigade-0/key/cluster.key"), key)
	if got := p.must(ctl + "set"); !strings.Contains(got, "4321") {
		p.t.Errorf("the settings after a new installation are\n%s\nwant limit.requests=4321", got)
	}

	p.write("claim.yaml", `{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data-brigade-0},
  spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}`)
	p.must("kubectl apply -f claim.yaml", "kubectl delete secret brigade-key --ignore-not-found")
	eventually(p.t, func() error {
		_, err := p.try(helmUpgrade)
		if err == nil {
			p.t.Fatal("helm upgrade generated a new key for existing volumes, want an error")
		}
		if !strings.Contains(err.Error(), "restore the Secret") {
			return err
		}
		return nil
	})
}

func (p *pods) checkBudget() {
	var budget struct {
		Spec struct {
			MaxUnavailable int
			Selector       struct{ MatchLabels map[string]string }
		}
	}
	p.get("poddisruptionbudget brigade", &budget)
	if budget.Spec.MaxUnavailable != 1 || !p.selects(budget.Spec.Selector.MatchLabels) {
		p.t.Errorf("the disruption budget is %+v, want at most one of the pods to be unavailable", budget.Spec)
	}
}

// checkWorkers runs the command with which the guide about machines adds temporary workers.
func (p *pods) checkWorkers() {
	p.must(examples(p.t, "guides/machines.md", "On Kubernetes")...)
	wantEqual(p.t, "the number of workers", p.must("kubectl get deployment brigade-worker -o jsonpath='{.spec.replicas}'"), "10")
}

// checkWebUI follows the Ingress to a pod.
func (p *pods) checkWebUI() {
	blocks := examples(p.t, kubernetesGuide, "The web UI")
	if link := p.must(blocks[0]); !strings.Contains(link, "https://127.0.0.1:7460/") {
		p.t.Errorf("the sign-in link is %q, want one for the forwarded port", link)
	}
	p.write("ingress.yaml", blocks[1])
	p.must(blocks[2])
	name, port, _ := strings.Cut(p.must(
		"kubectl get ingress brigade -o jsonpath='{range ..backend.service}{.name} {.port.name}{end}'"), " ")
	var s service
	p.get("service "+name, &s)
	if !p.selects(s.Spec.Selector) || s.Spec.PublishNotReadyAddresses || s.Spec.Ports[0].Name != port {
		p.t.Fatalf("the Ingress leads to port %q of %+v, want a port of the ready pods", port, s.Spec)
	}
	eventually(p.t, func() error {
		_, err := p.fetch(1, "https", s.Spec.Ports[0].TargetPort, "/v1/jobs", &tls.Config{InsecureSkipVerify: true}, "")
		if err == nil || !strings.Contains(err.Error(), "status 401") {
			return fmt.Errorf("a request without a token was not rejected with status 401: %w", err)
		}
		return nil
	})
}

// checkMetrics scrapes a pod as the PodMonitor describes.
func (p *pods) checkMetrics() {
	p.must(commands(examples(p.t, kubernetesGuide, "Metrics")[0])...)
	type entry struct{ Name, Key string }
	var monitor struct {
		Spec struct {
			Selector            struct{ MatchLabels map[string]string }
			PodMetricsEndpoints []struct {
				Port, Path, Scheme string
				Authorization      struct{ Credentials entry }
				TLSConfig          struct {
					ServerName string
					CA         struct{ Secret entry }
				}
			}
		}
	}
	p.get("podmonitor brigade", &monitor)
	endpoint, port := monitor.Spec.PodMetricsEndpoints[0], p.container().Ports[0]
	if !p.selects(monitor.Spec.Selector.MatchLabels) || endpoint.Port != port.Name {
		p.t.Fatalf("the PodMonitor is %+v, want it to select the port %s of the pods", monitor.Spec, port.Name)
	}
	value := func(e entry) []byte {
		var secret struct{ Data map[string][]byte }
		p.get("secret "+e.Name, &secret)
		return secret.Data[e.Key]
	}
	config := &tls.Config{ServerName: endpoint.TLSConfig.ServerName, RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(value(endpoint.TLSConfig.CA.Secret))
	token := string(value(endpoint.Authorization.Credentials))
	eventually(p.t, func() error {
		text, err := p.fetch(1, endpoint.Scheme, port.ContainerPort, endpoint.Path, config, token)
		if err == nil && !strings.Contains(text, "brigade_raft_failure_tolerance") {
			p.t.Errorf("the metrics lack brigade_raft_failure_tolerance:\n%s", text)
		}
		return err
	})
}

// checkAllValues has the API server validate every optional part of the chart. A pod that breaks the
// Pod Security Standard "baseline" would cause a warning.
func (p *pods) checkAllValues() {
	values, err := os.ReadFile("testdata/all-values.yaml")
	check(p.t, err)
	p.write("all-values.yaml", string(values))
	p.must("kubectl label --overwrite namespace default pod-security.kubernetes.io/warn=baseline",
		"helm template all deploy/helm/brigade -f all-values.yaml | kubectl create --dry-run=server --warnings-as-errors -f -")
}

// checkReleasedManifests applies the current manifest over that of each release, which fails if an
// immutable field has changed. Helm then takes over the last of these installations.
func (p *pods) checkReleasedManifests() {
	blocks := examples(p.t, kubernetesGuide, "Without Helm")
	steps := commands(blocks[0])
	check(p.t, os.Remove(p.path("cluster.key")))
	p.must(steps[0])
	// The first release had no manifest.
	for i, release := range binary.Releases[1:] {
		namespace := fmt.Sprint("release-", i)
		p.write("released.yaml", run(p.t, ".", "git", "show", release.Commit+":deploy/kubernetes.yaml"))
		p.must("kubectl create namespace "+namespace+" --dry-run=client -o yaml | kubectl apply -f -",
			"kubectl config set-context --current --namespace "+namespace,
			steps[1], "kubectl apply -f released.yaml", steps[2])
	}
	key := p.read("cluster.key")
	p.must(blocks[1], examples(p.t, kubernetesGuide, "The cluster key")[0])
	wantEqual(p.t, "the key after Helm has taken over", p.read("cluster.key"), key)
}
