//go:build amd64 && !purego

package md5lanes

import (
	"slices"

	"golang.org/x/sys/cpu"
)

//go:noescape
func scalar1(f *frame, blocks int)

//go:noescape
func scalar2(f *frame, blocks int)

//go:noescape
func avx2x4(f *frame, blocks int)

//go:noescape
func avx2x8(f *frame, blocks int)

//go:noescape
func avx2x16(f *frame, blocks int)

//go:noescape
func avx512x4(f *frame, blocks int)

//go:noescape
func avx512x8(f *frame, blocks int)

//go:noescape
func avx512x16(f *frame, blocks int)

// supportedKernels returns the kernels that this processor can run, narrowest first.
// GODEBUG=cpu.avx512f=off and GODEBUG=cpu.avx2=off disable the respective instructions.
func supportedKernels() []kernel {
	if !cpu.X86.HasAVX2 || !cpu.X86.HasBMI1 {
		return nil
	}
	kernels := []kernel{
		{"scalar1", 1, scalar1}, {"scalar2", 2, scalar2},
		{"avx2x4", 4, avx2x4}, {"avx2x8", 8, avx2x8}, {"avx2x16", 16, avx2x16},
	}
	if cpu.X86.HasAVX512F && cpu.X86.HasAVX512VL {
		kernels = append(kernels, kernel{"avx512x4", 4, avx512x4}, kernel{"avx512x8", 8, avx512x8}, kernel{"avx512x16", 16, avx512x16})
	}
	slices.SortStableFunc(kernels, func(a, b kernel) int { return a.lanes - b.lanes })
	return kernels
}
