# An image of a program of flows, and of nothing else. Put this file next to your go.mod and main.go:
#
#   go mod vendor        # while go.mod replaces Flyball by a directory, which the image does not have
#   docker build -t slow .
#   docker run --rm -v "$PWD/requests:/in:ro" -v slow:/data slow -in '/in/*.csv' -out /data/out/slow -state /data/state

FROM golang:1.27.5 AS build
WORKDIR /src
COPY . .
# Nodes of a cluster compare their programs. -trimpath gives the same program in every directory.
RUN CGO_ENABLED=0 go build -trimpath -ldflags='-s -w' -o /out/flow . && mkdir -m 1777 /out/tmp && mkdir /out/data

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build --chown=65532:65532 /out /
USER 65532:65532
VOLUME /data
EXPOSE 7400
ENTRYPOINT ["/flow"]
