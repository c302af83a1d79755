//go:build integration

package e2e_test

// strictOrder is the option that makes a listing in another order an error.
const strictOrder = "list_order=bytes"
