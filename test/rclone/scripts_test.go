//go:build integration

package rclone_test

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/bucketbrigade/brigade/test/needs"
)

// useOtherTools gives aws-cli and mc, and Brigade in their place, the server r2.
// It returns the environment variables for that.
func (w *world) useOtherTools(t *testing.T) []string {
	s := w.r2
	profile := fmt.Sprintf("aws_access_key_id = %s\naws_secret_access_key = %s\nregion = %s\n", s.AccessKey, s.SecretKey, s.Region)
	profile += "s3 =\n  max_concurrent_requests = 1\n" // Parallel uploads to a new directory sometimes fail.
	config := filepath.Join(w.home, "aws-config")
	w.write(t, config, version{"[default]\n" + profile + "[profile other]\n" + profile, day})
	w.programs["aws"] = needs.Tool(t, cmp.Or(os.Getenv("BRIGADE_AWS"), "aws"), "awscli")
	w.programs["mc"] = os.Getenv("BRIGADE_MC") // Debian's mc is a file manager.
	return []string{
		"AWS_CONFIG_FILE=" + config, "AWS_ENDPOINT_URL=" + s.URL, "AWS_EC2_METADATA_DISABLED=true",
		"MC_HOST_r2=" + strings.Replace(s.URL, "://", "://"+s.AccessKey+":"+s.SecretKey+"@", 1),
	}
}
