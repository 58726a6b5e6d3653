# One static binary and nothing else. Build it from the root of the repository:
#   docker build -f deploy/compose/Dockerfile --target weir .
FROM golang:1.26 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG VERSION=unknown
RUN CGO_ENABLED=0 go build -trimpath -ldflags "-s -w -X main.version=${VERSION}" -o /out/weir ./cmd/weir \
 && CGO_ENABLED=0 go build -trimpath -ldflags "-s -w" -o /out/weircheck ./tests/cmd/weircheck \
 && mkdir -p /out/lib/weir/checkpoints /out/lib/weir/own

# What feeds the job and judges it.
FROM scratch AS check
COPY --from=build /out/weircheck /weircheck
USER 65532:65532
ENTRYPOINT ["/weircheck"]

FROM scratch AS weir
COPY --from=build /out/weir /weir
# For TLS to brokers and buckets whose certificates are signed by a public authority.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
# New volumes take these folders' owner.
COPY --from=build --chown=65532:65532 /out/lib/weir /var/lib/weir
USER 65532:65532
EXPOSE 8470 8471
ENTRYPOINT ["/weir"]
