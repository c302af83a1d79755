// Package servers starts real servers for tests. Each uses a free loopback port and its own
// directories, and is killed when the test ends. If a server that Go cannot build is not installed,
// package needs skips the test.
//
// Azurite needs the build tag integration, so that the main suite does not compile the Azure SDK.
package servers
