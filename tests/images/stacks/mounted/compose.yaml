# On a typical desktop, user 1000 owns the mounted files.
name: mounted
services:
  app:
    image: busybox
    user: "1000"
    volumes: [./files:/files]
    command:
      - sh
      - -c
      - |
        echo changed >>/files/private
        echo seen file: $$(id -u; cat /files/private)
        echo finished
        exec httpd -f -p 80
