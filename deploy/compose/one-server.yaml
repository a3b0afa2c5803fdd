# One server with HTTPS, on a Linux machine whose host name resolves to it:
#   DOMAIN=meet.example.org KEYS="APIq8mD2: $(openssl rand -hex 32)" docker compose -f deploy/compose/one-server.yaml up -d
# Keep KEYS, for example in a .env file next to this one: your apps need the same key and secret.
# For subtitles, install the speech engine in the volume, and restart the server:
#   docker compose -f deploy/compose/one-server.yaml run --rm maille speech install
# For minutes, do the same with `minutes install`.
#   docker compose -f deploy/compose/one-server.yaml restart maille
# To use whisper.cpp instead, set COMPOSE_PROFILES=subtitles and SPEECH_URL=http://127.0.0.1:8080/v1.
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
      MAILLE_TRANSCRIBE_URL: "${SPEECH_URL:-}"
      MAILLE_RECORD_DIR: /var/lib/maille/recordings
    # The volume holds the server's identity, certificates, state, recordings and speech engine.
    volumes: ["data:/var/lib/maille"]
    restart: unless-stopped
    # drain_s (25 s) plus 30 s to shut down
    stop_grace_period: 60s

  speech:
    profiles: ["subtitles"]
    image: ghcr.io/ggml-org/whisper.cpp:main
    # The image runs its command with bash -c. The model is downloaded at the first start.
    command:
      - >-
        models/download-ggml-model.sh ${SPEECH_MODEL:-small} /models &&
        exec whisper-server -m /models/ggml-${SPEECH_MODEL:-small}.bin --host 0.0.0.0
        -l auto -nt -nlp --inference-path /v1/audio/transcriptions
    ports: ["127.0.0.1:8080:8080"] # the server has no authentication
    volumes: ["models:/models"]
    cpu_shares: 128 # an eighth of the default, so that media comes first
    restart: unless-stopped

volumes:
  data:
  models:
