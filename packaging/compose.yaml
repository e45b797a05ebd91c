# SPDX-License-Identifier: MIT
# Save the output of "peerfs invite FOLDER --print" here as the file "invitation", which user 1000
# of the container must be able to read.  Then run: docker compose up -d
services:
  peerfs:
    image: localhost/peerfs
    build:
      context: ..
      dockerfile: packaging/Containerfile
    hostname: nas # the name that the other computers see
    network_mode: host # so that computers on the local network find each other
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

  # The files in a browser.  Replace "docs" with the folder's name, and put cert.pem and key.pem,
  # readable for user 1000, into the directory "tls" here.  Then run:
  #   docker compose exec peerfs peerfs web password
  #   docker compose --profile web up -d
  web:
    profiles: [web]
    image: localhost/peerfs
    command: peerfs web --listen 0.0.0.0:27184 --cert /tls/cert.pem --key /tls/key.pem --uploads docs
    depends_on: [peerfs]
    network_mode: host # so that the limit on guesses sees the clients' addresses
    volumes:
      - data:/data
      - ./tls:/tls:ro
    read_only: true
    cap_drop:
      - ALL
    security_opt:
      - no-new-privileges
    restart: unless-stopped
    healthcheck:
      disable: true

volumes:
  data:

secrets:
  invitation:
    file: ./invitation
