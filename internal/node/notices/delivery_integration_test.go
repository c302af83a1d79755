//go:build integration

package notices

import (
	"errors"
	"net"
	"testing"
	"time"

	"github.com/bucketbrigade/brigade/notify"
)

func TestSilentServerDoesNotDelayItsReplacement(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	s, set := mailSender(t, silent.Addr().(*net.TCPAddr).Port)
	done := make(chan error)
	go func() { done <- s.deliver(t.Context(), opsMail, []notify.Notice{{Kind: notify.Test, At: time.Now()}}) }()
	conn, err := silent.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	set("mail.port", "1")
	if err := <-done; !errors.Is(err, net.ErrClosed) {
		t.Errorf("deliver() = %v, want it interrupted before its timeout", err)
	}
}
