# Three raftkv servers with no Sever configuration. split.yaml in this directory tests them.
name: shop
x-server: &server
  image: sever # make image; docker load -i build/sever-image.tar
  command:
    - sh
    - -c
    - >-
      exec raftkv --id $$HOSTNAME --data /data --bind 0.0.0.0 ${BUG:+--bug $BUG}
      --peers n1=10.78.0.11:16379,n2=10.78.0.12:16379,n3=10.78.0.13:16379
services: # raftkv does not resolve host names, so each service has a fixed address
  n1: {<<: *server, hostname: n1, networks: {default: {ipv4_address: 10.78.0.11}}}
  n2: {<<: *server, hostname: n2, networks: {default: {ipv4_address: 10.78.0.12}}}
  n3: {<<: *server, hostname: n3, networks: {default: {ipv4_address: 10.78.0.13}}}
networks:
  default:
    ipam: {config: [{subnet: 10.78.0.0/24}]}
