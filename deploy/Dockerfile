# Builds an image that contains only the brigade binary and CA certificates:
#   docker build -f deploy/Dockerfile --build-arg VERSION=0.11.0 -t brigade .
# `make packages` builds the same image without Docker.
FROM golang:1.26 AS build
ARG VERSION=
WORKDIR /src
COPY . .
RUN CGO_ENABLED=0 go build -trimpath -buildvcs=false -ldflags="-s -w -X main.version=$VERSION" -o /out/usr/local/bin/brigade ./cmd/brigade \
 && mkdir -p /out/etc/ssl/certs /out/data /out/tmp && cp /etc/ssl/certs/ca-certificates.crt /out/etc/ssl/certs/ \
 && chmod 700 /out/data && chmod 1777 /out/tmp && chown 65532:65532 /out/data

FROM scratch
COPY --from=build /out/ /
USER 65532:65532
ENV PATH=/usr/local/bin HOME=/data BRIGADE_DATA=/data/node
VOLUME /data
WORKDIR /data
ENTRYPOINT ["/usr/local/bin/brigade"]
CMD ["--help"]
