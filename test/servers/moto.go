package servers

import (
	"errors"
	"net"
	"testing"

	"github.com/bucketbrigade/brigade/test/ports"
)

// StartMoto starts moto (github.com/getmoto/moto), which stops when the test ends. It emulates S3,
// SQS, SNS and EventBridge at one URL, and accepts any credentials.
func StartMoto(t testing.TB) *S3Server {
	t.Helper()
	path, err := findTool("moto_server", "BRIGADE_MOTO")
	if err != nil {
		t.Fatal("moto_server was not found: install moto from conda-forge, or set BRIGADE_MOTO to its path")
	}
	s := &S3Server{AccessKey: "brigade", SecretKey: "unchecked-secret", Region: "us-east-1"}
	if err := attempt(func() error { return s.startMoto(path) }); err != nil {
		t.Fatalf("start moto: %v", err)
	}
	t.Cleanup(func() {
		if err := s.process.stop(); err != nil {
			t.Errorf("stop moto: %v", err)
		}
	})
	return s
}

func (s *S3Server) startMoto(path string) error {
	addr, err := ports.Address()
	if err != nil {
		return err
	}
	host, port, _ := net.SplitHostPort(addr)
	env := []string{"AWS_ACCESS_KEY_ID=" + s.AccessKey, "AWS_SECRET_ACCESS_KEY=" + s.SecretKey, "AWS_EC2_METADATA_DISABLED=true"}
	p, err := startProcess(path, []string{"--host", host, "--port", port}, env)
	if err != nil {
		return err
	}
	if err := p.waitHealthy("http://" + addr + "/moto-api/"); err != nil {
		return errors.Join(err, p.stop())
	}
	s.URL, s.process = "http://"+addr, p
	return nil
}
