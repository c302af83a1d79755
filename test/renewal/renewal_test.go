//go:build integration

// Package renewal checks that every provider with temporary credentials renews them in the same way.
package renewal

import (
	"os"
	"strings"
	"testing"
)

// isolate removes the machine's own credentials and disables its metadata services.
func isolate(t *testing.T) {
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		switch vendor, _, _ := strings.Cut(name, "_"); vendor {
		case "AWS", "ALIBABA", "OSS", "COS", "TENCENTCLOUD", "TKE", "BCE", "GOOGLE":
			t.Setenv(name, "")
		}
	}
	t.Setenv("HOME", t.TempDir())
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("ALIBABA_CLOUD_ECS_METADATA_DISABLED", "true")
	t.Setenv("BCE_INSTANCE_ROLE", "false")
}
