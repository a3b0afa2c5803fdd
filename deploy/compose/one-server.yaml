# One server with HTTPS, on a Linux machine whose host name resolves to it:
#   DOMAIN=meet.example.org KEYS="APIq8mD2: $(openssl rand -hex 32)" docker compose -f deploy/compose/one-server.yaml up -d
# Keep KEYS, for example in a .env file next to this one: your apps need the same key and secret.
name: maille-server

services:
  maille:
    image: maille # includes ffmpeg, for recordings and ingress
    build:
      context: ../..
      dockerfile: deploy/Dockerfile
    command: ["serve"]
    # Media needs the address that clients see. Open 443/tcp, 7881/tcp and 7882/udp in the firewall.
    network_mode: host
    environment:
      MAILLE_KEYS: "${KEYS:?set KEYS to an API key, a colon, a space and a secret}"
      MAILLE_HTTPS_DOMAIN: "${DOMAIN:-}" # leave it unset behind your own HTTPS proxy
      MAILLE_ADVERTISE: "${ADDRESS:-}" # the public IP address, if the log warns about a private one
      MAILLE_NAME: "${NODE_NAME:-}"
      MAILLE_REGION: "${REGION:-}"
      MAILLE_RECORD_DIR: /var/lib/maille/recordings
    # The volume holds the server's identity, certificates, state and recordings.
    volumes: ["data:/var/lib/maille"]
    restart: unless-stopped
    # drain_s (25 s) plus 30 s to shut down
    stop_grace_period: 60s

volumes:
  data:
