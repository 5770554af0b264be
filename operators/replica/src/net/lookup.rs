//! The lookup of host names in a static program.

/// Makes this process look up host names only in `/etc/hosts` and DNS. A program that links glibc statically calls this at its start:
/// it would otherwise load the modules that `nsswitch.conf` names, such as `myhostname`, and crash in them. Without glibc, it does nothing.
pub fn use_only_hosts_file_and_dns() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    #[expect(unsafe_code, reason = "no crate has this function of glibc")]
    {
        use std::ffi::{c_char, c_int};
        unsafe extern "C" {
            fn __nss_configure_lookup(database: *const c_char, services: *const c_char) -> c_int;
        }
        // SAFETY: both texts are static and end with a zero. The call fails only for an unknown database.
        unsafe { __nss_configure_lookup(c"hosts".as_ptr(), c"files dns".as_ptr()) };
    }
}
