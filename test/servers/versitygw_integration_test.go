//go:build integration

package servers

import (
	"os"
	"path/filepath"
	"testing"
)

func TestVersityGWStartsAndServes(t *testing.T) {
	s := StartVersityGW(t)
	bucket := s.NewBucket(t)
	if info, err := os.Stat(filepath.Join(s.Dir, bucket)); err != nil || !info.IsDir() {
		t.Errorf("bucket %s is no folder of %s: %v", bucket, s.Dir, err)
	}
	if s.PID() <= 0 {
		t.Errorf("PID() = %d, want a positive number", s.PID())
	}
}

func TestSharedStartsOnceAndCleansUp(t *testing.T) {
	var shared Shared
	first, second := shared.VersityGW(t), shared.VersityGW(t)
	if first != second {
		t.Error("the second test got another server")
	}
	if err := shared.Stop(); err != nil {
		t.Fatalf("Stop() = %v, want nil", err)
	}
	select {
	case <-first.process.exited:
	default:
		t.Error("the server still runs after Stop")
	}
	if _, err := os.Stat(shared.dir); !os.IsNotExist(err) {
		t.Errorf("%s is left: %v", shared.dir, err)
	}
}
