//go:build integration

package install_test

import (
	"os"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/needs"
)

const (
	chart    = "../../deploy/helm/brigade"
	manifest = "../../deploy/kubernetes.yaml"

	manifestHeader = `# Generated from deploy/helm/brigade by make manifest.
#
# A three-node Brigade cluster. Set the image, create the cluster key and apply this file:
#   brigade keygen cluster.key && kubectl create secret generic brigade-key --from-file=cluster.key
#   kubectl apply -f kubernetes.yaml
# Keep at least three replicas. See docs/guides/kubernetes.md.
`
)

// helm runs a command of Helm that needs no cluster.
func helm(t *testing.T, args ...string) driver.Result {
	t.Helper()
	program := driver.Program{
		Path: needs.Tool(t, "helm", "kubernetes-helm of conda-forge; make tools installs it"),
		Env:  []string{"HOME=" + t.TempDir(), "KUBECONFIG=" + os.DevNull, "HELM_KUBEAPISERVER=https://127.0.0.1:1"},
	}
	result, err := program.Run(t.Context(), args...)
	check(t, err)
	return result
}

// render runs helm template with an existing key, and with values in the format of --set.
func render(t *testing.T, values string) driver.Result {
	t.Helper()
	return helm(t, "template", "brigade", chart, "--set", "clusterKey.existingSecret=brigade-key,"+values)
}

// TestManifestMatchesTheChart rewrites the manifest if it is run with -record.
func TestManifestMatchesTheChart(t *testing.T) {
	t.Parallel()
	rendered := render(t, "")
	if rendered.Code != 0 {
		t.Fatalf("helm template failed: %s", rendered.Stderr)
	}
	want := manifestHeader + rendered.Stdout
	if *record {
		check(t, os.WriteFile(manifest, []byte(want), 0o644))
	}
	got, err := os.ReadFile(manifest)
	check(t, err)
	wantEqual(t, "deploy/kubernetes.yaml is out of date; run make manifest", string(got), want)
	for _, open := range []string{"kind: Ingress", "--metrics-open", "LoadBalancer", "NodePort"} {
		if strings.Contains(want, open) {
			t.Errorf("the default values render %q, want nothing that opens the cluster", open)
		}
	}
}

func TestChartLints(t *testing.T) {
	t.Parallel()
	if got := helm(t, "lint", "--strict", chart, "--values", "testdata/all-values.yaml"); got.Code != 0 {
		t.Errorf("helm lint exited with %d, want 0:\n%s%s", got.Code, got.Stdout, got.Stderr)
	}
}

func TestChartRejectsUnsafeValues(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"replicas=2":                      "/replicas",
		"replicas=64":                     "/replicas",
		"podSecurityContext.runAsUser=1":  "podSecurityContext.fsGroup",
		"podSecurityContext.fsGroup=-1":   "/podSecurityContext/fsGroup",
		"workers.replicas=-1":             "/workers/replicas",
		"replica=5":                       "'replica' not allowed",
		"podLabels.app=other":             "'app'",
		"metrics.podMonitor.enabled=true": "/metrics/podMonitor/secret",
		"clusterKey.existingSecret=":      "cannot generate a cluster key",

		"ingress.enabled=true,ingress.host=a.example.com": "/ingress/tlsSecret",
	} {
		if got := render(t, values); got.Code == 0 || !strings.Contains(got.Stderr, want) {
			t.Errorf("helm template --set %s exited with %d and printed %q, want an error with %q", values, got.Code, got.Stderr, want)
		}
	}
}

func TestChartSetsTheUser(t *testing.T) {
	t.Parallel()
	got := helm(t, "template", "brigade", chart, "--values", "testdata/all-values.yaml")
	for _, want := range []string{"runAsUser: 1000680000", "runAsGroup: 100", "runAsNonRoot: true", "fsGroup: 1000680001", "- 2000"} {
		if !strings.Contains(got.Stdout, want+"\n") {
			t.Errorf("helm template printed no line %q; stderr: %s", want, got.Stderr)
		}
	}
}

func TestChartScalesWorkers(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"":                        "spec:\n  replicas: 0\n",
		"workers.replicas=7":      "spec:\n  replicas: 7\n",
		"workers.autoscaled=true": "spec:\n  selector:\n",
	} {
		_, rest, _ := strings.Cut(render(t, values).Stdout, "kind: Deployment\n")
		got, _, _ := strings.Cut(rest, "\n---")
		if !strings.Contains(got, want) || !strings.Contains(got, "- --worker\n") {
			t.Errorf("helm template --set %s rendered this Deployment, want workers and %q:\n%s", values, want, got)
		}
	}
}
