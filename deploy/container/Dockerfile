# An image with tidald and tidalctl, and no other program. Build it from the repository root:
#   docker build -f deploy/container/Dockerfile -t tidal:dev .
# A release builds it for amd64 and arm64, and publishes it as ghcr.io/tidaldb/tidal.
# It runs as user 65532. A member writes only to /var/lib/tidal, and some other commands to /tmp.
# Only BuildKit sets BUILDPLATFORM. The default lets the classic builder, which Docker 20.10 uses, build for its own machine.
# Podman and Buildah from Debian 12 reject that default, and need --build-arg BUILDPLATFORM=linux/amd64.
FROM --platform=${BUILDPLATFORM:-linux} golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG VERSION=dev TARGETOS TARGETARCH
RUN CGO_ENABLED=0 GOOS=$TARGETOS GOARCH=$TARGETARCH go build -trimpath -tags grpcnotrace -ldflags "-s -w -X main.version=$VERSION" -o /out/ ./cmd/tidald ./cmd/tidalctl
RUN mkdir /data /skeleton && mkdir -m 1777 /skeleton/tmp

FROM scratch
LABEL org.opencontainers.image.title=tidal org.opencontainers.image.licenses=Apache-2.0 \
  org.opencontainers.image.source=https://github.com/tidaldb/tidal
COPY --from=build /out/tidald /out/tidalctl /usr/bin/
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /skeleton/ /
COPY --from=build --chown=65532:65532 /data /var/lib/tidal
USER 65532:65532
# A member with TIDAL_API_KEY and no topology file listens on all interfaces, where docker run -p reaches it.
ENV TIDAL_DATA_DIR=/var/lib/tidal TIDAL_DEFAULT_HTTP=:9501
EXPOSE 9501
VOLUME /var/lib/tidal
# The check finds the member's address in the flags and environment of PID 1.
HEALTHCHECK --interval=10s --timeout=5s --start-period=20m CMD ["/usr/bin/tidald", "ready", "1"]
ENTRYPOINT ["/usr/bin/tidald"]
CMD ["serve"]
