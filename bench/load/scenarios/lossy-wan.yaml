about: 5% bursty packet loss and 100 ms RTT between regions
wan: bad
ramp: 10s
duration: 25s
regions:
  - {name: paris, people: 10, cameras: 2, microphones: 4}
  - {name: lyon, people: 10, cameras: 1, microphones: 3}
  - {name: marseille, people: 10, cameras: 1, microphones: 3}
goals: [join.p95<3s, loss<0.5%, gap.p95<1s, frozen<3%, sound_gap.p95<1s]
