//go:build integration

package needs

const integration = true
