# Builds Sever on any machine with Docker. Run these commands at the top of the source tree:
#   docker build -f .ci/Dockerfile -t sever .
#   docker build -f .ci/Dockerfile -t severd --target severd .
#   docker build -f .ci/Dockerfile --target archive --output build .
# chaos/doc/INSTALL.md describes the build arguments.

# A newer release would give the archive libraries that need a newer glibc than 2.35.
FROM debian:12 AS build
WORKDIR /src
COPY .ci/deps .ci/packages.txt .ci/toolchain .ci/
RUN .ci/deps build clients page dist image package
COPY --from=mambaorg/micromamba:2 /bin/micromamba /usr/local/bin/
RUN .ci/toolchain /opt/toolchain gcc
ENV PATH=/opt/toolchain/bin:$PATH
# The kernel comes first, so that a change to Sever does not rebuild it.
ARG VIRTUAL=false
COPY chaos/virtual/kernel chaos/virtual/kernel
RUN if [ "$VIRTUAL" = true ]; then .ci/deps virtual && chaos/virtual/kernel/build.sh build; fi
COPY Makefile README.md ./
COPY .ci .ci
COPY .github .github
COPY chaos chaos
COPY ctl ctl
COPY examples examples
COPY proxy proxy
COPY tests tests
ARG COMMIT
RUN make page ${COMMIT:+"COMMIT=$COMMIT"}

FROM build AS build-archive
RUN .ci/dist /src/build

FROM scratch AS archive
COPY --from=build-archive /src/build/sever-*.tar.gz* /

FROM build-archive AS build-release
RUN .ci/deb /src/build && .ci/image /src/build && .ci/linux-source /src/build

FROM archive AS release
COPY --from=build-release /src/build/*.deb /src/build/*.tar /

FROM build AS build-images
RUN .ci/image-files /src/build /images

# .ci/image reads the settings of the next two stages. Keep each of them on one line.

# This image runs without arguments, and also accepts the arguments of toxiproxy-server.
FROM scratch AS severd
COPY --from=build-images /images/severd /
ENV PATH=/usr/bin:/bin
EXPOSE 8474
HEALTHCHECK --interval=5s CMD ["/usr/bin/severd", "--healthcheck"]
ENTRYPOINT ["/usr/bin/severd", "--optional-token"]
CMD ["-host=0.0.0.0"]

FROM scratch AS sever
COPY --from=build-images /images/sever /
ENV PATH=/usr/bin:/bin
EXPOSE 8474
CMD ["severd", "--optional-token", "-host=0.0.0.0"]
