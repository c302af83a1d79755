//go:build !purego

package checksum

import (
	"github.com/klauspost/cpuid/v2"
	"github.com/minio/crc64nvme"
)

// Package crc64nvme multiplies 128 bits at a time unless the processor has AVX-512. Zen 3 and recent
// Intel desktop processors lack that, but can multiply 256 bits at a time, which is twice as fast.
var folds256 = cpuid.CPU.Supports(cpuid.AVX2, cpuid.VPCLMULQDQ) && !cpuid.CPU.Supports(cpuid.AVX512F)

const (
	foldSize = 256      // the number of bytes that fold processes in one step
	minFold  = 16 << 10 // for less data, the gain does not pay for allocating the block
	// maxFold bounds the delay of a garbage collection, because assembly cannot be preempted.
	maxFold = 1 << 20
)

// foldFactors move the two halves of a 128-bit value forward by foldSize bytes. The exponents are one
// less than the distances, because the product of two bit-reflected values is shifted by one. See
// Gopal et al., "Fast CRC Computation for Generic Polynomials Using PCLMULQDQ Instruction", 2009.
var foldFactors = [2]uint64{powerOfX(8*foldSize + 63), powerOfX(8*foldSize - 1)}

// powerOfX returns x to the power of n modulo the polynomial of CRC64NVME, bit-reflected.
func powerOfX(n int) uint64 {
	power := uint64(1) << 63
	for range n {
		power = power>>1 ^ (power&1)*crc64nvme.NVME
	}
	return power
}

// fold reduces p, with state added to its first 8 bytes, to a block that has the same remainder. The
// length of p must be a multiple of foldSize, and at least twice that.
//
//go:noescape
func fold(block *[foldSize]byte, p []byte, state uint64, factors *[2]uint64)

// updateCRC64 is equivalent to crc64nvme.Update.
func updateCRC64(crc uint64, p []byte) uint64 {
	for folds256 && len(p) >= minFold {
		n := min(len(p), maxFold) / foldSize * foldSize
		var block [foldSize]byte
		fold(&block, p[:n], ^crc, &foldFactors)
		crc, p = crc64nvme.Update(^uint64(0), block[:]), p[n:]
	}
	return crc64nvme.Update(crc, p)
}
