# This adds the toolchains that Debian 12 lacks. Its build context is the directory .ci.
FROM debian:12
RUN apt-get update -qq && apt-get install -qq -y --no-install-recommends ca-certificates libatomic1
COPY --from=node:26-bookworm /usr/local /usr/local
COPY --from=golang:1.27-bookworm /usr/local/go /usr/local/go
COPY --from=maven:3.10-eclipse-temurin-25 /opt/java/openjdk /opt/java
COPY --from=maven:3.10-eclipse-temurin-25 /usr/share/maven /opt/maven
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
COPY toolchain /tmp/
RUN /tmp/toolchain /opt/toolchain gcc python
ENV PATH=/opt/toolchain/bin:/usr/local/go/bin:/opt/java/bin:/opt/maven/bin:$PATH
