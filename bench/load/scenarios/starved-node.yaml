about: a node with 4 meetings of 10 gets a tenth of a core for 20 s
ramp: 12s
duration: 36s
layout: 3x3
rooms: 4
cores: 2
regions:
  - {name: paris, people: 10, cameras: 10, microphones: 10}
faults:
  - {at: 6s, do: starve node paris 1/10}
goals: [sound_loss<1%, e2e.p95<300ms, dropped<1, recovery.max<5s, joined>=100%,
        frozen<55%, sound_gap.p95<1s, video.subscriber>=40%, resolution>=40%]
