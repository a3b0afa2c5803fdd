# From the root of the repository:  docker build -t maille -f deploy/Dockerfile .
FROM golang:1.27-bookworm AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
RUN go run ./deploy/release -out /out image "linux/$(go env GOARCH)"

FROM debian:bookworm-slim
# ffmpeg is for composite recordings and ingress, ca-certificates for webhooks, S3 and ACME, and libcap2-bin for setcap.
# The fonts are for participants' names in recordings, which use neither bold nor serif CJK (70 MB).
# Python is for the speech engine, which `maille speech install` puts in the user's home directory, on the volume.
RUN apt-get update \
 && apt-get install -y --no-install-recommends ca-certificates ffmpeg libcap2-bin python3 \
    fonts-noto-core fonts-noto-cjk fonts-noto-color-emoji \
 && rm -f /usr/share/fonts/opentype/noto/NotoSerifCJK-* /usr/share/fonts/opentype/noto/NotoSansCJK-Bold.ttc \
 && rm -rf /var/lib/apt/lists/* \
 && groupadd --gid 7880 maille \
 && useradd --uid 7880 --gid 7880 --home-dir /var/lib/maille --create-home maille
# The file capability lets the unprivileged user bind ports below 1024, such as 443 for HTTPS.
RUN --mount=type=bind,from=build,source=/out/maille,target=/mnt/maille \
    install /mnt/maille /usr/bin/maille && setcap cap_net_bind_service=p /usr/bin/maille
COPY --from=build /out/doc /usr/share/doc/maille
# Compose files and charts written for LiveKit name this entrypoint.
RUN ln -s /usr/bin/maille /livekit-server
USER 7880:7880
VOLUME /var/lib/maille
# Run with --network host: media needs the address that clients see, and ports must not be remapped.
EXPOSE 7880/tcp 7881/tcp 7882/udp 7883/udp 7884/tcp 7946/tcp 7946/udp
ENTRYPOINT ["maille"]
CMD ["serve", "-c", "/etc/maille/node.yaml"]
