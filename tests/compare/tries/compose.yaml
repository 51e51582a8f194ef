# The server demands a password and TLS, as one in production does.
services:
  db:
    image: oci:${HOME}/mariadb:1
    environment: {MARIADB_ROOT_PASSWORD: secret, PATH: /bin}
    command: >-
      mariadbd --no-defaults --user=root --datadir=/var/lib/mysql --socket=/tmp/socket
      --innodb-log-file-size=4M --init-file=/init.sql --skip-name-resolve
      --ssl-cert=/cert.pem --ssl-key=/key.pem --require-secure-transport=ON
