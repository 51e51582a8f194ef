# Sever shrank a failed run to this experiment. To reproduce it:
#   sever run shrunk.yaml --seed 1
name: test
seed: 1
duration: 1.401s
replay: true
paths: {files: ., programs: ., marker: test.yaml}
cluster:
  nodes: 1
  command: "./server {dir} {address}"
  ports: {client: 6379}
workload:
  kind: set
  clients: 1
  rate: 10
audit:
  catch_up: 100ms
  read_back: true
timeline:
  - {at: 351ms, kill: "n1", for: 1ms}
expect:
  - no acknowledged write lost
virtual:
  original: false
  record:
    - ["history", "0ad5f25dc81ca4b2"]
    - ["seed", "1"]
    - ["experiment", "f3a54c1bb77c0541"]
    - ["arguments", "ebace08056ba607c"]
    - ["directories", "80064b838619ab37"]
    - ["memory", "2048MiB"]
    - ["project", "directory"]
    - ["kernel", "42b10c4ba0b5d6bb"]
    - ["cpu", "AMD EPYC, family 25, model 1"]
    - ["rdrand", "visible"]
    - ["key", "0d01b509dd04ab92"]
    - ["/etc/gnutls/config", "~c6c27c0cebb13b34"]
    - ["/etc/ld.so.cache", "~e1dfcb1127ae5a2d"]
    - ["/etc/locale.alias", "~9f6ef74101f82b08"]
    - ["/etc/ssl/openssl.cnf", "~37096b5247602c37"]
    - ["raftkv", "36f5a642a491d2d5"]
    - ["sever", "e16e0c0b0094fa5e"]
    - ["severd", "8ced196a354cad36"]
    - ["./server", "68a68e01076b3d85"]
    - ["/usr/bin/dash", "c05bacc922bf3ff7"]
    - ["/usr/bin/rm", "bc2c939a8160e16a"]
    - ["/usr/lib/locale/C.utf8/LC_ADDRESS", "53372b801695d227"]
    - ["/usr/lib/locale/C.utf8/LC_COLLATE", "91cb4bf7c350f012"]
    - ["/usr/lib/locale/C.utf8/LC_CTYPE", "08690b3c710ce8e9"]
    - ["/usr/lib/locale/C.utf8/LC_IDENTIFICATION", "9aa943bb076a4d3e"]
    - ["/usr/lib/locale/C.utf8/LC_MEASUREMENT", "01b9269c69ee18d9"]
    - ["/usr/lib/locale/C.utf8/LC_MESSAGES/SYS_LC_MESSAGES", "d3ec7333cf95fa0b"]
    - ["/usr/lib/locale/C.utf8/LC_MONETARY", "0b92de8313fcf2dd"]
    - ["/usr/lib/locale/C.utf8/LC_NAME", "7b52182fa7a2bf65"]
    - ["/usr/lib/locale/C.utf8/LC_NUMERIC", "490ae96424335133"]
    - ["/usr/lib/locale/C.utf8/LC_PAPER", "0f64951029ced4b3"]
    - ["/usr/lib/locale/C.utf8/LC_TELEPHONE", "0a22ded9b24a16fb"]
    - ["/usr/lib/locale/C.utf8/LC_TIME", "c253629961e5c537"]
    - ["/usr/lib/ssl/openssl-groups.cnf", "b3e264f74950bb97"]
    - ["/usr/lib/ssl/openssl-settings.cnf", "b6df4a506bd7bb23"]
    - ["/usr/lib/x86_64-linux-gnu/gconv/gconv-modules.cache", "52aea9cf3bc2b2d8"]
    - ["/usr/lib/x86_64-linux-gnu/ld-linux-x86-64.so.2", "339822b6b57555ac"]
    - ["/usr/lib/x86_64-linux-gnu/libbrotlicommon.so.1.0.9", "70034ebdfd29d866"]
    - ["/usr/lib/x86_64-linux-gnu/libbrotlidec.so.1.0.9", "bd55608ca0adcb6e"]
    - ["/usr/lib/x86_64-linux-gnu/libc.so.6", "2de470f9b10203f0"]
    - ["/usr/lib/x86_64-linux-gnu/libcap.so.2.66", "831461ef934c2fac"]
    - ["/usr/lib/x86_64-linux-gnu/libcom_err.so.2.1", "fbfae87f66bc2225"]
    - ["/usr/lib/x86_64-linux-gnu/libcrypto.so.3", "8a000206d62e52d2"]
    - ["/usr/lib/x86_64-linux-gnu/libcurl.so.4.8.0", "1513b1779d53ee9d"]
    - ["/usr/lib/x86_64-linux-gnu/libdbus-1.so.3.32.4", "f5ca9ed528364c9a"]
    - ["/usr/lib/x86_64-linux-gnu/libffi.so.8.1.2", "83dcf3962c787218"]
    - ["/usr/lib/x86_64-linux-gnu/libfyaml.so.0.0.0", "b5fd065943accb06"]
    - ["/usr/lib/x86_64-linux-gnu/libgcrypt.so.20.4.1", "9d0a3633f763afd1"]
    - ["/usr/lib/x86_64-linux-gnu/libgmp.so.10.4.1", "78f91b0fb725aac5"]
    - ["/usr/lib/x86_64-linux-gnu/libgnutls.so.30.34.3", "6d872579690a8948"]
    - ["/usr/lib/x86_64-linux-gnu/libgpg-error.so.0.33.1", "aa51f4e50a641cd3"]
    - ["/usr/lib/x86_64-linux-gnu/libgssapi_krb5.so.2.2", "e5f4e612a8852ab4"]
    - ["/usr/lib/x86_64-linux-gnu/libhogweed.so.6.6", "ceb3a39d61e7423c"]
    - ["/usr/lib/x86_64-linux-gnu/libidn2.so.0.3.8", "d3db8746b76e434c"]
    - ["/usr/lib/x86_64-linux-gnu/libjansson.so.4.14.0", "851f93a67c069470"]
    - ["/usr/lib/x86_64-linux-gnu/libk5crypto.so.3.1", "d9065ad49f884cf7"]
    - ["/usr/lib/x86_64-linux-gnu/libkeyutils.so.1.10", "85860d04a7192662"]
    - ["/usr/lib/x86_64-linux-gnu/libkrb5.so.3.3", "cf07305ac87d29c5"]
    - ["/usr/lib/x86_64-linux-gnu/libkrb5support.so.0.1", "eaa1954304a71301"]
    - ["/usr/lib/x86_64-linux-gnu/liblber-2.5.so.0.1.8", "98e20745cf46ae78"]
    - ["/usr/lib/x86_64-linux-gnu/libldap-2.5.so.0.1.8", "e26866379a049f30"]
    - ["/usr/lib/x86_64-linux-gnu/liblz4.so.1.9.4", "7291aaf85e44b2bc"]
    - ["/usr/lib/x86_64-linux-gnu/liblzma.so.5.4.1", "8a004642a896e684"]
    - ["/usr/lib/x86_64-linux-gnu/libm.so.6", "006d44d44ff4ec42"]
    - ["/usr/lib/x86_64-linux-gnu/libmicrohttpd.so.12.60.0", "4dd38f1e7384e965"]
    - ["/usr/lib/x86_64-linux-gnu/libnettle.so.8.6", "d979408af0d31500"]
    - ["/usr/lib/x86_64-linux-gnu/libnghttp2.so.14.24.1", "cec2a11a893744b2"]
    - ["/usr/lib/x86_64-linux-gnu/libnl-3.so.200.26.0", "cd7c28e976037bfd"]
    - ["/usr/lib/x86_64-linux-gnu/libnl-route-3.so.200.26.0", "07691016f4262df0"]
    - ["/usr/lib/x86_64-linux-gnu/libp11-kit.so.0.3.0", "ce976bc9eb5645ec"]
    - ["/usr/lib/x86_64-linux-gnu/libpcap.so.1.10.3", "b7734373ede6af78"]
    - ["/usr/lib/x86_64-linux-gnu/libpq.so.5.15", "7e1d011486e0bfa5"]
    - ["/usr/lib/x86_64-linux-gnu/libpsl.so.5.3.4", "1d3a13c59cb703fa"]
    - ["/usr/lib/x86_64-linux-gnu/libresolv.so.2", "aeb075709e4c762e"]
    - ["/usr/lib/x86_64-linux-gnu/librtmp.so.1", "97656213b6fd1095"]
    - ["/usr/lib/x86_64-linux-gnu/libsasl2.so.2.0.25", "c55fc3ca98425388"]
    - ["/usr/lib/x86_64-linux-gnu/libssh2.so.1.0.1", "7a8b0e1c8bc946b0"]
    - ["/usr/lib/x86_64-linux-gnu/libssl.so.3", "752a51cc8e86a125"]
    - ["/usr/lib/x86_64-linux-gnu/libsystemd.so.0.35.0", "6685f0c0a2a99505"]
    - ["/usr/lib/x86_64-linux-gnu/libtasn1.so.6.6.3", "858b72ac22fd1a58"]
    - ["/usr/lib/x86_64-linux-gnu/libunistring.so.2.2.0", "46cb1f75e789a931"]
    - ["/usr/lib/x86_64-linux-gnu/libz.so.1.2.13", "ce56cdcb32da5798"]
    - ["/usr/lib/x86_64-linux-gnu/libzstd.so.1.5.4", "6fc6528a9fb464af"]
# Sever does not overwrite this file once you have edited it. Checksum: 8f9a7754
