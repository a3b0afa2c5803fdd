# HTTPS reverse proxy for the nodes of one region, for Traefik's file provider. meet.example.org resolves to the nearest region,
# and paris.example.org always to this one; set public_url: wss://paris.example.org on its nodes. Media bypasses the proxy.
# websecure and letsencrypt are the names of an entry point and a certificate resolver in your static configuration.
# Save this as /etc/traefik/dynamic/maille.yaml, for example; Traefik reads a file named traefik.yaml as static configuration.
# Traefik sets X-Forwarded-For by default; nodes use it to choose a client's region.
# List this proxy in the nodes' trusted_proxies, so that their audit logs use it too.
http:
  routers:
    maille:
      rule: Host(`meet.example.org`) || Host(`paris.example.org`)
      entryPoints: [websecure]
      tls: {certResolver: letsencrypt}
      service: maille
      middlewares: [maille]
  middlewares:
    maille:
      retry: {attempts: 4} # retry on another node until the health check detects the failure
  services:
    maille:
      loadBalancer:
        healthCheck: {path: /readyz, interval: 5s, timeout: 1s}
        servers:
          - url: http://10.1.0.11:7880
          - url: http://10.1.0.12:7880
