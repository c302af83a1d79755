//go:build !linux

package machine

func growDescriptorTable() {}
