/* Linked into a program that has glibc linked statically.
 *
 * glibc loads the libraries that /etc/nsswitch.conf names, and a static program crashes if they belong to another release
 * than its own. This limits it to the services that are part of glibc itself. It is C because Rust could make these calls
 * in unsafe code only.
 */
#include <nss.h>

#if !__GLIBC_PREREQ(2, 34)
#error "a static pinnace needs glibc 2.34 or newer, which has the name services built in; or build it for musl"
#endif

__attribute__((constructor)) static void use_built_in_name_services(void) {
    __nss_configure_lookup("hosts", "files dns");
    __nss_configure_lookup("passwd", "files");
}
