//go:build integration

package servers

import "testing"

func TestSharedAzuriteStartsOnce(t *testing.T) {
	var shared SharedAzurite
	first, second := shared.Azurite(t), shared.Azurite(t)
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
}
