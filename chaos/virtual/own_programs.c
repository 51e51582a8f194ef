#include "chaos/virtual/own_programs.h"

#include "chaos/virtual/layout.h"
#include "proxy/base/kernel_file.h"

#define PARAMETERS "/sys/module/sever/parameters/"
#define LOADER GUEST_TOP "/lib/sever/" GUEST_BUNDLED "/glibc/ld-linux-x86-64.so.2"

/* These are prefixes. All of /etc cannot be hidden, because an experiment may name files in it. */
static const char hidden_paths[] =
    /* glibc */
    "/etc/ld.so.preload:/etc/nsswitch.conf:/etc/host.conf:/etc/gai.conf:/etc/services:"
    "/etc/localtime:/usr/share/zoneinfo/:/usr/lib/locale/:/usr/share/locale/:/var/run/nscd:"
    /* TLS */
    "/usr/lib/ssl/openssl.cnf:/etc/ssl/openssl.cnf:/etc/pki/tls/openssl.cnf:/etc/gnutls/:"
    "/etc/gcrypt/:/etc/pkcs11/:/etc/crypto-policies/:"
    /* libpq and its authentication */
    "/etc/postgresql-common/pg_service.conf:/etc/krb5:/etc/gss/:/etc/ldap/ldap.conf:"
    /* others */
    "/etc/libnl:/etc/fuse.conf:/etc/mtab:/etc/selinux/";

int guest_isolate_own_programs(void)
{
    int code = kernel_file_write(PARAMETERS "own_programs", GUEST_BIN "/sever");
    code = code < 0 ? code : kernel_file_write(PARAMETERS "own_loader", LOADER);
    return code < 0 ? code : kernel_file_write(PARAMETERS "hidden_paths", hidden_paths);
}
