//go:build integration && nightly

package install_test

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/test/binary"
	"github.com/bucketbrigade/brigade/test/driver"
	"github.com/bucketbrigade/brigade/test/netlab"
)

const kubeconfig = `apiVersion: v1
kind: Config
current-context: test
clusters: [{name: test, cluster: {server: "https://127.0.0.1:6443", certificate-authority: certs/apiserver.crt}}]
users: [{name: test, user: {token: test}}]
contexts: [{name: test, context: {cluster: test, user: test}}]
`

// shellPrelude sends kubectl exec to the script that enters the pod, because there is no kubelet.
const shellPrelude = `set -eo pipefail
kubectl() {
  if [[ " $* " != *" exec "* ]]; then command kubectl "$@"; return; fi
  while [[ $1 != exec ]]; do shift; done
  sh "$HOME/pods/$2/exec" "${@:4}"
}
`

// apiServer is a real Kubernetes API server without controllers. It listens on the loopback
// interface of a host that has no route out of its lab, and its clients run there too.
type apiServer struct {
	t    *testing.T
	host *netlab.Host
	dir  string // the clients' home and working directory
	env  []string
}

func startAPIServer(t *testing.T, host *netlab.Host, program string) *apiServer {
	t.Helper()
	s := &apiServer{t: t, host: host, dir: t.TempDir()}
	s.env = append(binary.Environment(), "HOME="+s.dir, "KUBECONFIG="+s.path("kubeconfig"), "PATH="+s.dir+":"+os.Getenv("PATH"),
		"XDG_CACHE_HOME=", "XDG_CONFIG_HOME=", "XDG_DATA_HOME=", "GOGC=400")
	deploy, err := filepath.Abs("../../deploy")
	check(t, err)
	check(t, os.Symlink(deploy, s.path("deploy")))
	check(t, os.Symlink(program, s.path("brigade")))
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	check(t, err)
	s.write("accounts.pem", string(pem.EncodeToMemory(&pem.Block{Type: "RSA PRIVATE KEY", Bytes: x509.MarshalPKCS1PrivateKey(key)})))
	s.write("tokens.csv", "test,test,test,system:masters\n")
	s.write("kubeconfig", kubeconfig)
	host.Know(t, "127.0.0.1", "kubernetes")

	// etcd derives the timeout of its requests from the election timeout, which also delays its start.
	s.supervise("etcd", "--data-dir=etcd", "--heartbeat-interval=500", "--election-timeout=10000",
		"--listen-client-urls=http://127.0.0.1:2379", "--advertise-client-urls=http://127.0.0.1:2379",
		"--listen-peer-urls=http://127.0.0.1:2380", "--initial-advertise-peer-urls=http://127.0.0.1:2380",
		"--initial-cluster=default=http://127.0.0.1:2380")
	s.supervise("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--cert-dir=certs", "--token-auth-file=tokens.csv",
		"--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
		"--service-cluster-ip-range=10.96.0.0/24", "--service-account-issuer=https://127.0.0.1:6443",
		"--service-account-key-file=accounts.pem", "--service-account-signing-key-file=accounts.pem",
		"--request-timeout=5m", "--enable-priority-and-fairness=false", "--watch-cache=false")
	s.must("test -f certs/apiserver.crt; kubectl get --raw /readyz; kubectl get namespace default")
	return s
}

// supervise runs a server until the test ends, and restarts it if it exits. kube-apiserver gives up
// if a step of its start takes more than 30 seconds, which can happen on a busy machine.
func (s *apiServer) supervise(args ...string) {
	log, stopped := s.path(args[0]+".log"), make(chan struct{})
	go func() {
		defer close(stopped)
		for s.t.Context().Err() == nil {
			proc, err := driver.StartLogged(s.command(args...), log)
			if err != nil {
				s.t.Error(err)
				return
			}
			select {
			case <-proc.Done():
				// This only limits the rate of restarts. The test waits for the server in must.
				time.Sleep(time.Second)
			case <-s.t.Context().Done():
				proc.Kill()
			}
		}
	}()
	s.t.Cleanup(func() {
		<-stopped
		logTail(s.t, log)
	})
}

func (s *apiServer) command(args ...string) *exec.Cmd {
	cmd := s.host.Command(args...)
	cmd.Dir, cmd.Env = s.dir, s.env
	return cmd
}

func (s *apiServer) path(name ...string) string { return filepath.Join(s.dir, filepath.Join(name...)) }

func (s *apiServer) write(name, text string) {
	s.t.Helper()
	check(s.t, os.MkdirAll(filepath.Dir(s.path(name)), 0o755))
	check(s.t, os.WriteFile(s.path(name), []byte(text), 0o600))
}

func (s *apiServer) read(name string) string {
	s.t.Helper()
	text, err := os.ReadFile(s.path(name))
	check(s.t, err)
	return string(text)
}

// try runs a script, and returns its standard output.
func (s *apiServer) try(script string) (string, error) {
	cmd := s.command("bash", "-c", shellPrelude+script)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s%s", script, err, out, &stderr)
	}
	return string(out), nil
}

// must runs each script until it succeeds, because the clients' own timeouts can expire on a busy
// machine. It returns the output of the last one.
func (s *apiServer) must(scripts ...string) (out string) {
	s.t.Helper()
	for _, script := range scripts {
		eventually(s.t, func() (err error) {
			out, err = s.try(script)
			return err
		})
	}
	return out
}

// get decodes the object that kubectl get returns for the arguments.
func (s *apiServer) get(args string, object any) {
	s.t.Helper()
	check(s.t, json.Unmarshal([]byte(s.must("kubectl get -o json "+args)), object))
}

// eventually repeats a function until it succeeds.
func eventually(t *testing.T, try func() error) {
	t.Helper()
	for began := time.Now(); ; time.Sleep(min(200*time.Millisecond+time.Since(began)/10, 2*time.Second)) {
		err := try()
		if err == nil {
			return
		}
		if time.Since(began) > patience {
			t.Fatalf("still failing after %v: %v", patience, err)
		}
	}
}

// logTail shows the end of a log if the test has failed.
func logTail(t *testing.T, path string) {
	if text, err := os.ReadFile(path); err == nil && t.Failed() {
		t.Logf("%s ends with:\n%s", path, text[max(0, len(text)-3000):])
	}
}
