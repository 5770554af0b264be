//! CRC-32C. Only this module uses the CRC crates.
//!
//! Which code is the fastest depends on the processor and on the length. The tests compare all of them with each other.

#[cfg(target_arch = "x86_64")]
mod wide;

/// Shorter inputs are added by `crc32c` on every processor.
const LONG_INPUT_BYTES: usize = 2048;

/// CRC-32C (Castagnoli) of `bytes`.
#[inline]
pub fn crc32c(bytes: &[u8]) -> u32 {
    extend(0, bytes)
}

/// Continues a CRC-32C: `extend(crc32c(a), b)` is the CRC of `a` followed by `b`.
#[inline]
pub fn extend(crc: u32, bytes: &[u8]) -> u32 {
    if bytes.len() < LONG_INPUT_BYTES { ::crc32c::crc32c_append(crc, bytes) } else { extend_long(crc, bytes) }
}

/// As [`extend`] with `len` zero bytes. The time grows only with the logarithm of `len`.
pub fn extend_zeros(crc: u32, len: usize) -> u32 {
    // Zeros only shift the register, which holds the complement of the CRC.
    !::crc32c::crc32c_combine(!crc, 0, len)
}

/// With AVX-512, `crc-fast` takes 0.4 of the time of `crc32c` (measured on Intel). Without AVX-512, `crc-fast` takes 1.4 times as long as
/// `crc32c`. Our own code needs VPCLMULQDQ and takes 0.7 of the time (both measured on AMD). Other architectures were not measured and use
/// `crc-fast`.
#[cfg(target_arch = "x86_64")]
fn extend_long(crc: u32, bytes: &[u8]) -> u32 {
    if std::arch::is_x86_feature_detected!("avx512vl") {
        return extend_fast(crc, bytes);
    }
    let (crc, rest) = extend_wide(crc, bytes).unwrap_or((crc, bytes));
    ::crc32c::crc32c_append(crc, rest)
}

#[cfg(not(target_arch = "x86_64"))]
fn extend_long(crc: u32, bytes: &[u8]) -> u32 {
    extend_fast(crc, bytes)
}

/// Adds all complete blocks, and returns the rest. `None` if the processor lacks an instruction.
#[cfg(target_arch = "x86_64")]
#[expect(unsafe_code, reason = "the compiler cannot know the processor")]
fn extend_wide(crc: u32, bytes: &[u8]) -> Option<(u32, &[u8])> {
    use std::arch::is_x86_feature_detected as has;
    if !(has!("vpclmulqdq") && has!("avx2") && has!("pclmulqdq") && has!("sse4.2")) {
        return None;
    }
    let (blocks, rest) = bytes.as_chunks();
    // SAFETY: the processor has the instructions that the function needs.
    Some((!unsafe { wide::add_blocks(!crc, blocks) }, rest))
}

fn extend_fast(crc: u32, bytes: &[u8]) -> u32 {
    let mut digest =
        crc_fast::Digest::new_with_init_state(crc_fast::CrcAlgorithm::Crc32Iscsi, u64::from(crc ^ u32::MAX));
    digest.update(bytes);
    #[expect(clippy::cast_possible_truncation, reason = "a 32-bit CRC in a 64-bit return type")]
    let sum = digest.finalize() as u32;
    sum
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_check_value_of_crc_32c_is_correct() {
        assert_eq!(crc32c(b"123456789"), 0xe306_9283);
        assert_eq!(extend_fast(0, b"123456789"), 0xe306_9283);
    }

    #[test]
    fn the_crates_agree_at_every_length_and_split() {
        let bytes: Vec<u8> = (0..20_000u32).map(|i| (i.wrapping_mul(2654435761) >> 13) as u8).collect();
        let expected = |len: usize| ::crc32c::crc32c(&bytes[..len]);
        for len in (0..700).chain([2047, 2048, 3967, 3968, 3969, 7935, 7936, 12_345, 20_000]) {
            assert_eq!(extend(0, &bytes[..len]), expected(len), "{len} bytes");
            assert_eq!(extend_fast(0, &bytes[..len]), expected(len), "{len} bytes");
        }
        for split in [0, 1, 2047, 2048, 2049, 3968, 9000, 19_999, 20_000] {
            let (front, rest) = bytes.split_at(split);
            assert_eq!(extend(crc32c(front), rest), expected(20_000), "split at {split}");
            assert_eq!(extend_fast(expected(split), rest), expected(20_000), "split at {split}");
        }
    }

    #[cfg(target_arch = "x86_64")]
    #[test]
    fn our_own_code_agrees_with_them_around_the_ends_of_blocks() {
        let bytes: Vec<u8> = (0..20_000u32).map(|i| (i.wrapping_mul(2654435761) >> 13) as u8).collect();
        for len in [0, 1, 3967, 3968, 3969, 7935, 7936, 7937, 11_904, 20_000] {
            for before in [0, 1, 0xe306_9283, u32::MAX] {
                let Some((crc, rest)) = extend_wide(before, &bytes[..len]) else {
                    return kraftlog_not_run::not_run!("this processor has no VPCLMULQDQ");
                };
                assert_eq!(rest.len(), len % wide::BLOCK_BYTES);
                let expected = ::crc32c::crc32c_append(before, &bytes[..len]);
                assert_eq!(::crc32c::crc32c_append(crc, rest), expected, "{len} bytes after {before:08x}");
            }
        }
    }
}
