# SPDX-License-Identifier: MIT
# Save the output of "peerfs invite FOLDER --print" here as the file "invitation", which user 1000
# of the container must be able to read.  Then run: docker compose up -d
services:
  peerfs:
    image: localhost/peerfs
    build:
      context: ..
      dockerfile: packaging/Containerfile
    hostname: nas # the name that the other members see
    network_mode: host # so that members on the local network find each other
    volumes:
      - data:/data
    secrets:
      - invitation
    read_only: true
    cap_drop:
      - ALL
    security_opt:
      - no-new-privileges
    restart: unless-stopped
    stop_grace_period: 1m
    healthcheck:
      test: [CMD, peerfs, serve, --check]
      interval: 1m
      start_period: 30m

volumes:
  data:

secrets:
  invitation:
    file: ./invitation
