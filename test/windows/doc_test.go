//go:build integration && nightly

// Package windows_test runs the local commands on the platforms that cannot run a node. On Windows
// and macOS it tests the native build, and on Linux it tests the Windows build under Wine.
//
// Wine implements the Windows API on a Linux file system. It cannot show how NTFS, SMB or a cloud
// drive behaves, and it has neither symbolic links nor names of more than 255 bytes.
package windows_test
