# Builds Kvorum from source, into an image that contains only its programs:
#   docker build --tag kvorum .
#   podman build --tag kvorum --format docker .
ARG BASE=docker.io/library/debian:13
ARG MICROMAMBA=docker.io/mambaorg/micromamba:2

FROM ${MICROMAMBA} AS micromamba

FROM ${BASE} AS build
WORKDIR /src
# Separate steps, so that a change of the sources does not install the compiler again.
COPY --from=micromamba /bin/micromamba /usr/local/bin/
COPY packaging/toolchain.yaml packaging/
COPY scripts/install scripts/toolchain scripts/
ENV PATH=/root/.cache/kvorum/toolchain/bin:$PATH
RUN apt-get update -qq && apt-get install -y -qq --no-install-recommends ca-certificates && \
    scripts/toolchain && scripts/install --packages
COPY . .
RUN mkdir /files && tarball=$(scripts/tarball) && tar -xzf "$tarball" -C /files --strip-components 1

# The same image as packaging/Containerfile makes of a tarball.
FROM scratch
COPY --from=build /files/bin/ /usr/bin/
COPY --from=build /files/share/doc/kvorum/sbom.cdx.json /usr/share/doc/kvorum/
COPY --from=build /files/share/doc/kvorum/licenses/ /usr/share/doc/kvorum/licenses/

# Flags and ETCD_ variables override these settings. A published port needs --listen-client-urls http://0.0.0.0:2379.
ENV KVORUM_DEFAULT_DATA_DIR=/var/lib/kvorum \
    KVORUM_DEFAULT_ADVERTISE_CLIENT_URLS=http://127.0.0.1:2379
VOLUME /var/lib/kvorum
EXPOSE 2379 2380
HEALTHCHECK --interval=10s --timeout=6s --start-period=1m CMD ["/usr/bin/kvorumctl", "endpoint", "health"]
ENTRYPOINT ["/usr/bin/kvorum"]
