# HTTPS in front of the nodes of one region: a file for Traefik's file provider. meet.example.org resolves to the nearest
# region, paris.example.org always to this one; set public_url: wss://paris.example.org on its nodes. Media does not pass
# here. websecure and letsencrypt are the names of an entry point and a certificate resolver of your static configuration.
# Save it as /etc/traefik/dynamic/maille.yaml, for example: Traefik takes a traefik.yaml for that static configuration.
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
      retry: {attempts: 4} # at another node, until the check has noticed that one has failed
  services:
    maille:
      loadBalancer:
        healthCheck: {path: /readyz, interval: 5s, timeout: 1s}
        servers:
          - url: http://10.1.0.11:7880
          - url: http://10.1.0.12:7880
