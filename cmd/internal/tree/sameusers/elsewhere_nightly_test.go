//go:build integration && nightly

package sameusers_test

import (
	"testing"

	"github.com/bucketbrigade/brigade/test/output"
	"github.com/bucketbrigade/brigade/test/servers"
)

func TestLeavingForCeph(t *testing.T) { testLeaving(t, servers.StartCeph(t)) }

func TestLeavingForGarage(t *testing.T) {
	output.Contains(t, "migrate --final", testLeaving(t, servers.StartGarage(t)),
		"only Brigade's key sees", "versioning in versioned: not supported", "older versions in versioned: not supported")
}
